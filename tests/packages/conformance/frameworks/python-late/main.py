"""The apps that commit late, as ../../README.md describes them. FRAMEWORK selects one."""

import os
from importlib import import_module

app = import_module("with_django" if os.environ["FRAMEWORK"] == "django" else "with_starlette").app
