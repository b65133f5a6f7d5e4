# A member of a Theseus cluster. Build it from an unpacked package, so that its binary is identical
# to that release's. See docs/manual-upgrade.md.
FROM scratch
ARG TARGETARCH
COPY bin/linux/${TARGETARCH}/theseusd bin/linux/${TARGETARCH}/theseus /usr/bin/
# Keep the data in /var/lib/theseus for any user.
ENV PATH=/usr/bin XDG_STATE_HOME=/var/lib
VOLUME /var/lib/theseus
EXPOSE 8092 8093
ENTRYPOINT ["/usr/bin/theseusd"]
