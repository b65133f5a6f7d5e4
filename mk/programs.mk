# Installs the programs that tests and demonstrations need.

.PHONY: test-packages packages machines

# Programs that the tests need, installed if missing: first those of make test, then the others.
test-packages:
	@$(call provide,getcap=libcap2-bin setcap=libcap2-bin curl ip=iproute2 /lib/systemd/systemd=systemd chattr=e2fsprogs)
	@command -v prometheus >/dev/null || $(call extract,prometheus,usr/bin/prometheus)

packages: test-packages
	@$(call provide,mmdebstrap ssh=openssh-client minisign openssl chromium-headless-shell etcdctl=etcd-client redis-check-rdb=redis-tools \
		dnf createrepo_c=createrepo-c rpmbuild=rpm gpg=gnupg)
	@test -e /usr/lib/python3/dist-packages/dnf-plugins/versionlock.py || $(call install,dnf-plugins-core)
	@command -v promtool >/dev/null || $(call extract,prometheus,usr/bin/promtool)
	@command -v nginx >/dev/null || $(call extract,nginx,usr/sbin/nginx)
	@command -v etcd >/dev/null || $(call extract,etcd-server,usr/bin/etcd)
	@test -d $(postgresql) || { $(call install,--no-upgrade postgresql-client-15 libxml2) && $(call unpack,postgresql-15,$(root) cp -R . $(postgresql)); }

# Programs that only make thorough needs.
machines:
	@$(call provide,runsv=runit lintian rpm podman crun ansible-playbook=ansible-core unzip \
		qemu-system-x86_64=qemu-system-x86 qemu-img=qemu-utils sfdisk=fdisk mke2fs=e2fsprogs dpkg-parsechangelog=dpkg-dev \
		apt-ftparchive=apt-utils qemu-aarch64=qemu-user)
	@test -e /usr/share/OVMF/OVMF_VARS_4M.ms.fd || $(call install,ovmf)

install = { $(root) apt-get update -qq && $(root) apt-get install -y -qq --no-install-recommends $(1); }
# provide takes PROGRAM or PROGRAM=PACKAGE, and installs the missing ones together, because each call of apt takes seconds.
provide = missing=$$(for p in $(1); do command -v $${p%=*} >/dev/null || echo $${p\#*=}; done); test -z "$$missing" || $(call install,$$missing)
# For packages whose installation would start a server: unpack runs a command among the files of one, and extract takes one program.
unpack  = { $(root) apt-get update -qq && at=$$(mktemp -d) && (cd $$at && apt-get download -qq -o APT::Sandbox::User=root $(1) && dpkg-deb --extract $(1)_*.deb files && \
	cd files && $(2)); bad=$$?; rm -rf "$$at"; exit $$bad; }
extract = $(call unpack,$(1),$(root) install $(2) /usr/local/bin/)
postgresql = /usr/local/lib/postgresql-15
