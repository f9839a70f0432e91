// Django's admin site. The visit creates a group, whose ID arrives in a redirect, and then gives it a permission.
// Django returns a rejected form with status 200, and the name of a group must be unique.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Application, PASSWORD, runAt, USER, usesInDatabase } from './application.ts';

export const GROUP_NAME = 'Night shift';

const SETTINGS = `
SECRET_KEY = 'only-for-the-lab'
ALLOWED_HOSTS = ['127.0.0.1']
ROOT_URLCONF = 'urls'
STATIC_URL = 'static/'
PASSWORD_HASHERS = ['django.contrib.auth.hashers.MD5PasswordHasher']
INSTALLED_APPS = ['django.contrib.' + name for name in 'admin auth contenttypes sessions messages staticfiles'.split()]
MIDDLEWARE = [
    'django.contrib.sessions.middleware.SessionMiddleware',
    'django.middleware.common.CommonMiddleware',
    'django.middleware.csrf.CsrfViewMiddleware',
    'django.contrib.auth.middleware.AuthenticationMiddleware',
    'django.contrib.messages.middleware.MessageMiddleware',
]
TEMPLATES = [{
    'BACKEND': 'django.template.backends.django.DjangoTemplates',
    'APP_DIRS': True,
    'OPTIONS': {'context_processors': [
        'django.template.context_processors.request',
        'django.contrib.auth.context_processors.auth',
        'django.contrib.messages.context_processors.messages',
    ]},
}]
DATABASES = {'default': {
    'ENGINE': 'django.db.backends.sqlite3',
    'NAME': 'django.db',
    # Concurrent writers must wait for each other instead of failing.
    'OPTIONS': {'transaction_mode': 'IMMEDIATE', 'timeout': 60, 'init_command': 'PRAGMA synchronous=OFF'},
}}
`;

const URLS = `
from django.contrib import admin
from django.core.servers.basehttp import WSGIServer
from django.urls import path

# The default backlog is smaller than the number of users.
WSGIServer.request_queue_size = 128
urlpatterns = [path('admin/', admin.site.urls)]
`;

const PERMISSIONS_BY_GROUP = 'SELECT id, (SELECT count(*) FROM auth_group_permissions WHERE group_id = g.id) AS uses FROM auth_group g';

const admin = (...args: string[]): string[] => ['django-admin', ...args, '--pythonpath=.', '--settings=settings'];

export const django: Application = {
  async configure(site) {
    writeFileSync(join(site.folder, 'settings.py'), SETTINGS);
    writeFileSync(join(site.folder, 'urls.py'), URLS);
    await runAt(site, admin('migrate'));
    await runAt(site, admin('shell', '--command', `User.objects.create_superuser('${USER}', password='${PASSWORD}')`));
    return admin('runserver', `127.0.0.1:${site.port}`, '--noreload', '--insecure');
  },

  async visit(page) {
    await page.goto('/admin/');
    await page.fill('#id_username', USER);
    await page.fill('#id_password', PASSWORD);
    await page.click('[type=submit]');
    await page.click('.model-group .addlink');
    await page.waitForURL('**/add/');
    await page.fill('#id_name', GROUP_NAME);
    await page.click('[name=_continue]');
    await page.waitForURL('**/change/');
    await page.selectOption('#id_permissions_from', { index: 3 });
    await page.click('#id_permissions_add');
    await page.click('[name=_save]');
    await page.waitForURL('**/group/');
  },

  outcome: ({ folder }) => ({ uses: usesInDatabase(join(folder, 'django.db'), PERMISSIONS_BY_GROUP), conversations: 0 }),
};
