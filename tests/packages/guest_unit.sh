# shellcheck shell=bash
# Runs in a guest: the Debian package and its unit under systemd, as docs/DEPLOYMENT.md describes them.
# shellcheck source=tests/packages/guest.sh
. ./guest.sh

readonly config=/etc/strandlog/strandlogd.conf kafka=127.0.0.1:9092
export STRANDLOG_SERVERS=127.0.0.1:7400

show_logs() { journalctl -u strandlog -n 60 --no-pager; }
logged() { journalctl -q -u strandlog --grep "$1"; }
property() { systemctl show --value -p "$1" strandlog; }
has_restarted() { [[ $(property NRestarts) == 1 ]] && strandlog health; }

step "install and start"
systemctl --version | sed -n 1p
groupadd --system strandlog # as after a manual installation
dpkg -i strandlog.deb
[[ -s /usr/share/doc/strandlog/copyright ]]
fails systemctl is-active strandlog
systemctl enable --now strandlog
strandlog cluster init --if-needed --wait -s $STRANDLOG_SERVERS
logged event=started
seq 1000 | strandlog produce numbers --create
has_numbers $kafka 1000
eventually curl -fsS http://127.0.0.1:7402/health/ready

step "the sandbox applies"
pid=$(property MainPID)
[[ $(stat -c %U "/proc/$pid") == strandlog ]]
for line in 'NoNewPrivs:.1' 'Seccomp:.2' 'CapBnd:.0*'; do grep -x "$line" "/proc/$pid/status"; done
fails nsenter -t "$pid" -m touch /etc/strandlog/probe

step "reload"
echo 'max.partitions = many' >>$config
fails systemctl reload strandlog
sed -i 's/= many$/= 500/' $config
systemctl reload strandlog
eventually logged 'changed a setting.*max.partitions'
[[ $(property MainPID) == "$pid" ]]

step "restart after a crash"
kill -9 "$pid"
eventually has_restarted
has_numbers $kafka 1000

step "the sandbox refuses a backup directory that the unit does not list"
install -d -o strandlog -g strandlog -m 0700 /srv/backups
echo 'archive.url = file:///srv/backups' >>$config
systemctl restart strandlog
eventually logged 'Read-only file system'
eventually fails strandlog health
strandlog health || true

step "back up, lose the data directory, and restore"
mkdir /etc/systemd/system/strandlog.service.d
printf '[Unit]\nRequiresMountsFor=/srv/backups\n[Service]\nReadWritePaths=/srv/backups\n' \
  >/etc/systemd/system/strandlog.service.d/override.conf
systemctl daemon-reload
systemctl restart strandlog
strandlog backup create
strandlog backup verify
systemctl stop strandlog
[[ $(property Result) == success ]]
rm -r /var/lib/strandlog/data
systemctl start strandlog
strandlog cluster init --wait -s $STRANDLOG_SERVERS --from-backup file:///srv/backups
has_numbers $kafka 1000

step "keys in /etc/strandlog/security"
strandlog security init secrets 127.0.0.1
install -o strandlog -m 0400 secrets/broker-1/* /etc/strandlog/security/
echo 'security.dir = /etc/strandlog/security' >>$config
systemctl restart strandlog
KCAT_CONFIG=secrets/admin.kcat.conf eventually has_numbers $kafka 1000
fails strandlog topic list

step "a purge stops the service and keeps the data"
dpkg --purge strandlog
fails systemctl is-active strandlog
[[ -s /var/lib/strandlog/data/identity ]]
