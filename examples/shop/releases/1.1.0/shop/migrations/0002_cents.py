from django.db import migrations, models


class Migration(migrations.Migration):
    expand = True  # the old version can insert rows without this column, because it may be null

    dependencies = [("shop", "0001_initial")]
    operations = [migrations.AddField("order", "cents", models.IntegerField(null=True))]
