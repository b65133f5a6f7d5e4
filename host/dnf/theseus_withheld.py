# Written by Theseus. It keeps dnf-automatic and dnf from the versions that `theseus host withhold` lists.
import json
import os
import re

import dnf


class Withheld(dnf.Plugin):
    name = "theseus-withheld"

    def sack(self):
        if "THESEUS_SEES_WITHHELD" in os.environ:
            return
        with open("/etc/dnf/plugins/theseus-withheld.json") as file:
            bars = json.load(file)
        for bar in bars:
            offered = self.base.sack.query().available().filter(name=[name.split(":")[0] for name in bar["packages"]])
            offered = offered.difference(offered.downgrades())  # the way back by hand stays open
            barred = [package for package in offered if re.search(bar["versions"], package.evr)]
            self.base.sack.add_excludes(offered.filter(pkg=barred))
