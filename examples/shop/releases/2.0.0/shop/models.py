from django.db import models


class Order(models.Model):
    product = models.TextField()
    price = models.DecimalField(max_digits=9, decimal_places=2)
    cents = models.IntegerField(null=True)

    @classmethod
    def place(cls, name, price):
        return cls.objects.create(product=name, price=price, cents=int(price * 100))

    def __str__(self):
        return f"{self.product} {self.price}"


class Refund(models.Model):
    order = models.ForeignKey(Order, on_delete=models.CASCADE)
