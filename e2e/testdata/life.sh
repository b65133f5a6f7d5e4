# Gives a stock host the work of an ordinary day, which comes and goes every few seconds.
cd /etc/systemd/system
mkdir -p /mnt/nas /mnt/snapshot /data
cat >>/etc/fstab <<END
nas /mnt/nas tmpfs noauto
data /data tmpfs nofail
END

cat >/usr/local/bin/listen <<'END'
#!/usr/bin/perl
# listen PORT [SECONDS]
use IO::Socket::INET;
my $socket = IO::Socket::INET->new(LocalPort => shift, Listen => 1, ReuseAddr => 1) or die;
$SIG{TERM} = sub { exit 255 }; # as ssh does
sleep(shift // 1e6);
END
chmod +x /usr/local/bin/listen

# repeat NAME COMMAND [LINES OF THE SECTION Unit]
repeat() {
	printf '[Unit]\nStartLimitBurst=0\n%b\n[Service]\nType=oneshot\nExecStart=/bin/sh -ec "%s; echo %s >>/share/life"\n' "${3:-}" "$2" "$1" >"$1.service"
	printf '[Timer]\nOnActiveSec=1\nOnUnitInactiveSec=7\nAccuracySec=1\n[Install]\nWantedBy=timers.target\n' >"$1.timer"
	sed -i '1a After=multi-user.target' "$1.service"
	systemctl enable --quiet --now "$1.timer"
}

mkdir mnt-nas.mount.d
printf '[Unit]\nStopWhenUnneeded=yes\n' | tee tunnel.service >mnt-nas.mount.d/unneeded.conf
printf '[Service]\nExecStart=/usr/local/bin/listen 8873\n' >>tunnel.service
repeat backup 'sleep 9' 'Requires=tunnel.service\nRequiresMountsFor=/mnt/nas'
systemctl start data.mount

useradd --create-home guest
cp -r ~ops/.ssh ~guest
printf 'UserStopDelaySec=0\n' >>/etc/systemd/logind.conf
systemctl restart systemd-logind
repeat login 'ssh -tt -i /root/lab.key -o StrictHostKeyChecking=no guest@localhost listen 8000 8'

echo '* * * * * guest /usr/local/bin/listen 8001 30; echo cron >>/share/life' >/etc/cron.d/report
touch /share/life
chmod 666 /share/life
