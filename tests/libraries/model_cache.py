"""Django's models behind django-cacheops. tests/libraries_test.py runs it.

usage: model_cache.py PORT     prints the total price of each shelf after each step
"""
import sys

import django
from django.conf import settings
from django.db import connection, models

settings.configure(INSTALLED_APPS=["cacheops", "__main__"], CACHEOPS_REDIS=f"redis://127.0.0.1:{sys.argv[1]}",
                   CACHEOPS={"*.*": {"ops": "all", "timeout": 900}},
                   DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
django.setup()


class Item(models.Model):
    shelf = models.IntegerField()
    price = models.IntegerField()


def show():
    print(*(sum(item.price for item in Item.objects.filter(shelf=shelf)) for shelf in range(6)))


with connection.schema_editor() as editor:
    editor.create_model(Item)
items = [Item.objects.create(shelf=number % 6, price=1) for number in range(12)]
show()
Item.objects.update(price=10)  # This invalidates nothing, so the old prices show which shelves are still cached.
show()
items[0].shelf = 1
items[0].save()
items[5].delete()
show()
