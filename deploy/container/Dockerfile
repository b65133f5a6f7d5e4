# A member of a Theseus cluster. It is built of an unpacked package, so that it runs what the
# cluster knows as that release: docs/manual-upgrade.md.
FROM scratch
ARG TARGETARCH
COPY bin/linux/${TARGETARCH}/theseusd bin/linux/${TARGETARCH}/theseus /usr/bin/
# Whoever runs it, the data is in /var/lib/theseus.
ENV PATH=/usr/bin XDG_STATE_HOME=/var/lib
VOLUME /var/lib/theseus
EXPOSE 8092 8093
ENTRYPOINT ["/usr/bin/theseusd"]
