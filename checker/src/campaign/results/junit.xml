<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="checker" tests="{{ total.tests }}" failures="{{ total.failures }}" errors="{{ total.errors }}" time="{{ total.seconds }}">
{%- for suite, counts in suites %}
  <testsuite name="{{ suite.name }}" tests="{{ counts.tests }}" failures="{{ counts.failures }}" errors="{{ counts.errors }}" skipped="{{ counts.skipped }}" time="{{ counts.seconds }}">
  {%- for case in suite.cases %}
    <testcase classname="{{ suite.name }}" name="{{ case.name }}" time="{{ case.seconds }}">
    {%- if case.element is none %}
      <system-out>{{ case.text }}{% if case.replay %}  replay: {{ case.replay }}{% endif %}</system-out>
    {%- elif case.element == "skipped" %}
      <skipped message="{{ case.message }}: {{ case.replay }}"/>
    {%- else %}
      <{{ case.element }} type="{{ case.verdict }}" message="{{ case.message }}">{{ case.text }}</{{ case.element }}>
    {%- endif %}
    </testcase>
  {%- endfor %}
  </testsuite>
{%- endfor %}
</testsuites>
