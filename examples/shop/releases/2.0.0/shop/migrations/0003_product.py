from django.db import migrations, models


class Migration(migrations.Migration):
    # Not marked `expand`: the old version fails without the column item.

    dependencies = [("shop", "0002_cents")]
    operations = [
        migrations.RenameField("order", "item", "product"),
        migrations.CreateModel(
            "Refund",
            [
                ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID")),
                ("order", models.ForeignKey("shop.Order", on_delete=models.CASCADE)),
            ],
        ),
    ]
