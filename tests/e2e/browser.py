"""Headless Chromium for the console's tests. With E2E_SCREENSHOTS=DIR, it saves pictures."""

import os
import pathlib

import cluster as c
from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By

MARKUP = "<script>document.title='hacked'</script><img src=x onerror=alert(1)>"


class Browser:
    def __init__(self, k):
        options = webdriver.ChromeOptions()
        for flag in (
            "headless=new",
            "no-sandbox",
            "disable-dev-shm-usage",
            "window-size=1280,1110",
            "no-proxy-server",
            "ignore-certificate-errors",
            "disable-background-networking",
            "disable-component-update",
            "host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
            f"user-data-dir={k.path('browser')}",
        ):
            options.add_argument("--" + flag)
        self.downloads = pathlib.Path(k.path("downloads"))
        options.add_experimental_option(
            "prefs",
            {
                "download.default_directory": str(self.downloads),
                "profile.default_content_setting_values.automatic_downloads": 1,
                "safebrowsing.enabled": False,
            },
        )
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        os.environ["no_proxy"] = "localhost,127.0.0.1"  # for the connection to the driver
        self.driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=options)

    def close(self):
        self.driver.quit()

    def run(self, script, *arguments):
        return self.driver.execute_script(script, *arguments)

    def shows(self, *texts, picture=None):
        def has_all():
            page = self.run("return document.body.innerText")
            return all(text in page for text in texts)

        c.wait_for(f"the page shows {texts}", has_all, quietly=True)
        if picture:
            self.save(picture)

    def save(self, name):
        if "E2E_SCREENSHOTS" in os.environ:
            self.driver.save_screenshot(os.path.join(os.environ["E2E_SCREENSHOTS"], name + ".png"))

    def click(self, text):
        """In one step, because a refresh replaces the links."""
        self.run("[...document.links].find(link => link.textContent === arguments[0]).click()", text)

    def seek(self, name, value):
        field = self.driver.find_element(By.NAME, name)
        self.run(
            "arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input'))", field, value
        )
        self.driver.find_element(By.TAG_NAME, "button").click()

    def offsets(self):
        return self.run(
            "return [...document.querySelectorAll('tbody td:first-child')].map(cell => +cell.innerText)"
        )

    def progress(self):
        return self.run("return [...document.querySelectorAll('progress')].map(bar => bar.position)")

    def press(self, text):
        """A button that the user can see and reach."""
        script = """const scope = document.querySelector('dialog[open]') ?? document;
            const found = [...scope.querySelectorAll('button')]
                .find(one => one.textContent === arguments[0] && one.offsetParent && !one.disabled);
            found?.click();
            return Boolean(found);"""
        c.wait_for(f"the button {text}", lambda: self.run(script, text), quietly=True)

    def fill(self, **values):
        script = """const scope = document.querySelector('dialog[open]') ?? document;
            const field = scope.querySelector(`[name=${arguments[0]}]`);
            field.value = arguments[1];
            field.dispatchEvent(new Event('input', {bubbles: true}));"""
        for name, value in values.items():
            self.run(script, name, value)

    def column(self, number):
        script = "return [...document.querySelectorAll(arguments[0])].map(cell => cell.innerText.trim())"
        return self.run(script, f"main td:nth-child({number})")

    def open_record(self, number=0):
        self.run("document.querySelectorAll('tr[aria-expanded]')[arguments[0]].click()", number)

    def downloaded(self, name):
        file = self.downloads / name
        c.wait_for(f"the download of {name}", lambda: file.exists() and file.stat().st_size, quietly=True)
        return file.read_bytes()

    def require_no_complaints(self):
        messages = (line["message"] for line in self.driver.get_log("browser"))
        complaints = [text for text in messages if not text.startswith("chrome://")]  # its own start page
        c.require(not complaints, f"the browser complained: {complaints}")
