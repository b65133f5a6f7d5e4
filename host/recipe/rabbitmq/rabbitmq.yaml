# RabbitMQ, with the files of Debian's package. Erlang stays with the package manager.
#
#   apt-get download rabbitmq-server     # beside this file; then set version below
#   theseus package build rabbitmq.yaml --key KEY -o rabbitmq.zip
#
# The listener and its TLS files come from rabbitmq.conf, and the makers' programs use the node's cookie.
# /etc/theseus/services/rabbitmq.env on each host may set:
#   CLIENT_USER, CLIENT_PASSWORD, CLIENT_DATABASE     a client's login, which must still work after an update
#   URL                  amqp://HOST:PORT or amqps://HOST:PORT, if the listener is in advanced.config
#   CERT, KEY, CA        a client certificate, if the node's own is not for clients
#   RABBITMQ_NODENAME    if neither the unit nor rabbitmq-env.conf has the node's name
#   ALLOW_OUTAGE=yes     skips safe-to-stop, as a cluster of one or two nodes needs
name: rabbitmq
version: 3.10.8
# RabbitMQ moves one series at a time, so edit this with the version.
from: ">= 3.9, < 3.11"
unit: rabbitmq-server.service
timeout: 10m
files:
  # For the generic build, unpack it, and name its directories sbin, escript and plugins.
  /usr/lib/rabbitmq: rabbitmq-server_$VERSION-*.deb

running-version: theseus recipe rabbitmq running-version
healthy: theseus recipe rabbitmq healthy
check: theseus recipe rabbitmq check
# Only the definitions, for `rabbitmqctl import_definitions`.
backup: theseus recipe rabbitmq backup
safe-to-stop: theseus recipe rabbitmq safe-to-stop
drain: theseus recipe rabbitmq drain
undrain: theseus recipe rabbitmq undrain
# unprepare spreads the leaders of the queues after the last host.
prepare: "true"
unprepare: theseus recipe rabbitmq unprepare
# Enables the new feature flags, after which there is no way back.
finalize: theseus recipe rabbitmq finalize
