#!/usr/bin/env bash
# Installs a job that writes its name and the time for as long as it lives. The writer ignores SIGTERM, and leaves its parent's session.
# systemd would kill it with the unit, so the test also stops pentad run by SIGSTOP, which systemd doesn't notice.
set -euo pipefail

cat >/usr/local/bin/job <<'END'
#!/bin/bash
run=$(hostname)-$RANDOM$RANDOM
setsid --fork bash -c "trap '' TERM; while sleep 0.05; do echo $run \$EPOCHREALTIME >>/srv/shared/job.log; done"
exec sleep infinity
END
chmod 755 /usr/local/bin/job

cat >/etc/systemd/system/job.service <<END
[Service]
ExecStart=/usr/local/bin/job
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload
