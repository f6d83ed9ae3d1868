<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="checker" tests="{{ cases | length }}" failures="{{ failures }}" errors="{{ errors }}" time="{{ seconds }}">
  <testsuite name="{{ name }}" tests="{{ cases | length }}" failures="{{ failures }}" errors="{{ errors }}" skipped="{{ skipped }}" time="{{ seconds }}">
  {%- for case in cases %}
    <testcase classname="{{ name }}" name="{{ case.name }}" time="{{ case.seconds }}">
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
</testsuites>
