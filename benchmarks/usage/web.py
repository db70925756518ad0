# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A Django application, which connects with libpq's environment variables."""

# Django has no type annotations.
# mypy: allow-subclassing-any

from __future__ import annotations

import os

import django
from django.conf import settings
from django.db import IntegrityError, models, transaction
from django.utils import timezone

settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}})
django.setup()


class Customer(models.Model):
    name = models.TextField(unique=True)
    changed = models.DateTimeField(null=True)

    class Meta:
        app_label = "shop"
        db_table = "customers"


class Product(models.Model):
    name = models.TextField()
    stock = models.IntegerField()

    class Meta:
        app_label = "shop"
        db_table = "products"


class Order(models.Model):
    customer = models.ForeignKey(Customer, models.DO_NOTHING)
    product = models.ForeignKey(Product, models.DO_NOTHING)

    class Meta:
        app_label = "shop"
        db_table = "orders"


class Session(models.Model):
    class Meta:
        app_label = "shop"
        db_table = "sessions"


def main() -> None:
    with transaction.atomic():
        product = Product.objects.select_for_update().get(name="lamp")
        product.stock -= 1
        product.save()
        Order.objects.create(customer=Customer.objects.get(name="Ada"), product=product)
    Customer.objects.filter(id__in=Order.objects.values("customer")).update(changed=timezone.now())
    list(Order.objects.select_related("customer").iterator())
    Session.objects.bulk_create([Session(id=1)], ignore_conflicts=True)
    Session.objects.filter(id=1).delete()
    try:
        with transaction.atomic():
            Customer.objects.create(name="Ada")
    except IntegrityError:
        pass


if __name__ == "__main__":
    main()
