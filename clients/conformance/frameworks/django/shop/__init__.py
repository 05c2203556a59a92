"""One Django project with two APIs: plain views under WSGI, or with API=drf, REST framework under ASGI and ATOMIC_REQUESTS."""
