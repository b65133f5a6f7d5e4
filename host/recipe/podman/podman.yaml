# A container that a system unit runs with podman. The package carries the image.
#
#   podman save -o image.tar myapp:1.0.0     # beside this file; then set name, version and unit below
#   theseus package build podman.yaml --key KEY -o myapp.zip
#
# The image needs the label org.opencontainers.image.version. Before the adoption, save each host's
# present image as the file below, and let the unit run that:
#   ExecStart=/usr/bin/podman run --name myapp ... docker-archive:/usr/lib/myapp/image.tar
#
# The container's health check decides, unless /etc/theseus/services/NAME.env on a host sets:
#   URL          a page of this host's instance; CURL_CA_BUNDLE for its CA
#   CONTAINER    its name, if the unit gives neither --name nor --cidfile
# CLIENT_URLS there names further pages that must still answer after an update.
name: podman
version: 1.0.0
# from: ">= 1.0, < 2"
unit: container-myapp.service
files:
  /usr/lib/myapp/image.tar: image.tar

running-version: theseus recipe podman running-version
healthy: theseus recipe podman healthy
check: theseus recipe podman check
