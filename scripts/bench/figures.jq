# Medians and the cells of Markdown tables.

def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2;
def commas: tostring | if length > 3 then (.[:-3] | commas) + "," + .[-3:] else . end;
# Three digits of a large number, and two of a small one.
def figure:
    if . >= 1000 then pow(10; (log10 | floor) - 2) as $unit | (. / $unit | round) * $unit | commas
    elif . >= 10 then round | tostring
    elif . >= 1 then . * 10 | round | "\(. / 10 | floor).\(. % 10)"
    else . * 100 | round / 100 | tostring end;
def line: "| " + join(" | ") + " |";
