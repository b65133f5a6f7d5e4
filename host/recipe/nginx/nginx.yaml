# nginx behind a load balancer, with the program of Debian's package.
#
#   apt-get download nginx     # beside this file; then set version below
#   theseus package build nginx.yaml --key KEY -o nginx.zip
#
# Point the balancer's health check at a location like this one, or rewrite drain and undrain
# to call the balancer. Otherwise requests fail while nginx restarts.
#   location = /ready { if (-f /var/lib/nginx/drained) { return 503; } return 200; }
#
# The address and that file come from the configuration. /etc/theseus/services/nginx.env on each host may set:
#   CLIENT_URLS     pages of this host that must still answer after an update
#   BALANCER_SECONDS=7    how long the balancer takes to notice a change
#   DRAIN_SECONDS         when to cut open requests; without it, the drain fails at the timeout
#   URL                   a page of this host that also answers during a drain; CURL_CA_BUNDLE for its CA
#   DRAIN_FILE, NGINX_CONF, PID_FILE
name: nginx
version: 1.22.1
from: 1.x
rollback: always
unit: nginx.service
files:
  /usr/sbin/nginx: nginx_$VERSION-*.deb

running-version: theseus recipe nginx running-version
healthy: theseus recipe nginx healthy
check: theseus recipe nginx check
drain: theseus recipe nginx drain
undrain: theseus recipe nginx undrain
