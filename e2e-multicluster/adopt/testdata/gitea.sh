#!/usr/bin/env bash
# gitea.sh ROLE installs what a machine has before it meets Pentad. The addresses are those of the tutorial.
set -euo pipefail

postgres() {
	local version
	version=$(find /usr/lib/postgresql -mindepth 1 -maxdepth 1 -printf '%f\n' | sort -V | tail -n 1)
	rm -rf /etc/postgresql/* /var/lib/postgresql/*
	pg_createcluster "$version" main --port 5432 --locale C.UTF-8 "$@"
	config=/etc/postgresql/$version/main
}

start_postgres() {
	systemctl daemon-reload
	systemctl enable --now postgresql
}

gitea() {
	useradd --system --create-home --uid 970 git
	install -d -o git /var/lib/gitea /etc/gitea /srv/shared/gitea
	cat >/etc/gitea/app.ini <<-END
		WORK_PATH = /var/lib/gitea
		RUN_USER = git
		[server]
		HTTP_PORT = 3000
		ROOT_URL = http://git.example.com/
		DISABLE_SSH = true
		OFFLINE_MODE = true
		[database]
		DB_TYPE = postgres
		HOST = 10.1.0.6:5432
		NAME = gitea
		USER = gitea
		PASSWD = only-for-tests
		[repository]
		ROOT = /srv/shared/gitea/repositories
		[session]
		PROVIDER = db
		[security]
		INSTALL_LOCK = true
		SECRET_KEY = only-for-tests
		[cron.update_checker]
		ENABLED = false
		[log]
		LEVEL = Warn
	END
	chown git /etc/gitea/app.ini
	cat >/etc/systemd/system/gitea.service <<-END
		[Service]
		User=git
		WorkingDirectory=/var/lib/gitea
		ExecStart=/usr/local/bin/gitea web --config /etc/gitea/app.ini
		Restart=always
		RestartSec=2s
		[Install]
		WantedBy=multi-user.target
	END
	systemctl daemon-reload
}

case $1 in
primary)
	postgres -o listen_addresses='*'
	echo 'host gitea gitea 10.1.0.5/32 scram-sha-256' >>"$config/pg_hba.conf"
	start_postgres
	runuser -u postgres -- psql -c "CREATE ROLE gitea LOGIN PASSWORD 'only-for-tests'" -c 'CREATE DATABASE gitea OWNER gitea'
	;;
standby) postgres && start_postgres ;;
active)
	gitea
	as_git=(runuser -u git -- gitea --config /etc/gitea/app.ini)
	"${as_git[@]}" migrate
	"${as_git[@]}" admin user create --admin --username tester --password only-for-tests --email tester@example.com --must-change-password=false
	"${as_git[@]}" admin user generate-access-token --username tester --scopes all --raw >~/token
	systemctl enable --now gitea
	;;
passive) gitea ;;
esac
