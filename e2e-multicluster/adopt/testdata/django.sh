#!/usr/bin/env bash
# django.sh ROLE installs MariaDB as Debian ships it, or the site that django-admin startproject writes, with Django's own admin pages.
set -euo pipefail

mariadb_server() {
	rm -rf /var/lib/mysql/*
	mariadb-install-db --user mysql --skip-test-db
	systemctl enable --now mariadb
}

site() {
	useradd --system site
	mkdir /opt/site
	cd /opt/site
	django-admin startproject shop .
	cat >>shop/settings.py <<-END
		SECRET_KEY = 'only-for-tests'
		DEBUG = False
		ALLOWED_HOSTS = ['shop.example.com']
		DATABASES = {'default': {'ENGINE': 'django.db.backends.mysql', 'NAME': 'shop', 'USER': 'shop', 'PASSWORD': 'only-for-tests',
		    'HOST': '10.1.0.6', 'PORT': 3306}}
	END
	cat >/etc/systemd/system/shop.service <<-END
		[Service]
		Type=notify
		User=site
		WorkingDirectory=/opt/site
		ExecStart=/usr/bin/gunicorn --workers 2 --bind 127.0.0.1:8000 shop.wsgi
		ExecReload=/bin/kill -s HUP \$MAINPID
		KillMode=mixed
		PrivateTmp=true
		[Install]
		WantedBy=multi-user.target
	END
	systemctl daemon-reload
}

case $1 in
primary)
	printf '[mysqld]\nbind-address = 0.0.0.0\nskip-name-resolve\n' >/etc/mysql/mariadb.conf.d/60-site.cnf
	mariadb_server
	mariadb -e "CREATE DATABASE shop; GRANT ALL ON shop.* TO shop@'10.1.0.5' IDENTIFIED BY 'only-for-tests'"
	;;
standby) mariadb_server ;;
active)
	site
	/usr/bin/python3 manage.py migrate
	DJANGO_SUPERUSER_PASSWORD=only-for-tests /usr/bin/python3 manage.py createsuperuser --noinput --username tester --email tester@example.com
	systemctl enable --now shop
	;;
passive) site ;;
esac
