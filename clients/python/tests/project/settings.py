"""The settings of a test project. test_projects.py copies the project and adds the views, migration and settings from the README."""

import os

from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}}
INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions", "shop", "tenants", "drf_spectacular"]
MIDDLEWARE = [
    "shop.middleware.choose_tenant", "corsheaders.middleware.CorsMiddleware", "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware", "payonce.django.Middleware",
]
ALLOWED_HOSTS = [".test", "127.0.0.1"]
CORS_ALLOWED_ORIGINS = ["https://shop.example"]
ROOT_URLCONF = "shop.urls"
SECRET_KEY = "only for tests"
STATIC_URL = "/static/"
TENANT_MODEL, TENANT_DOMAIN_MODEL = "tenants.Tenant", "tenants.Domain"

if os.environ.get("VARIANT") == "tenants":
    DATABASES["default"]["ENGINE"] = "django_tenants.postgresql_backend"
    DATABASE_ROUTERS = ["django_tenants.routers.TenantSyncRouter"]
    SHARED_APPS, TENANT_APPS = ["django_tenants", "tenants"], INSTALLED_APPS[:4]
    INSTALLED_APPS = SHARED_APPS + TENANT_APPS
    MIDDLEWARE[0] = "django_tenants.middleware.main.TenantMainMiddleware"
if os.environ.get("VARIANT") == "sqlite":
    DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}
