from django.db import models


class Order(models.Model):
    item = models.TextField()
    price = models.DecimalField(max_digits=9, decimal_places=2)
    cents = models.IntegerField(null=True)

    @classmethod
    def place(cls, name, price):
        return cls.objects.create(item=name, price=price, cents=int(price * 100))

    def __str__(self):
        return f"{self.item} {self.price}"
