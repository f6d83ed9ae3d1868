//! Draws a path as a sequence diagram for the explorer. Time runs down, each node has a vertical
//! line, and each message is an arrow from its sending to its arrival. Lost messages are not drawn. The
//! labels stand beside all lines, where no arrow crosses them.

/// A step of a path.
pub(crate) struct Event {
    /// Index of the node's line, from zero.
    pub line: usize,
    /// For a message that arrives: the sender's line, and the step before which it was sent.
    pub from: Option<(usize, usize)>,
    pub label: String,
}

/// The distance between two lines, and the number of the first step.
#[derive(Clone, Copy)]
pub(crate) struct Layout {
    pub column_px: usize,
    pub first_number: usize,
}

const ROW: usize = 24;
const MARGIN: usize = 30;
/// Maximum width of a character, in pixels.
const CHARACTER_WIDTH: usize = 8;

/// Returns the diagram as SVG, with the CSS classes of the explorer's page. Step N has the class `step-N`.
pub(crate) fn draw(lines: &[String], events: &[Event]) -> String {
    draw_with(Layout { column_px: 60, first_number: 1 }, lines, events)
}

/// As [`draw`], for the end of a path, or a narrow place.
pub(crate) fn draw_with(layout: Layout, lines: &[String], events: &[Event]) -> String {
    let Layout { column_px, first_number } = layout;
    let x = |line: usize| MARGIN + line * column_px;
    let y = |step: usize| MARGIN + step * ROW;
    let longest = events.iter().map(|event| event.label.chars().count()).max().unwrap_or(0);
    let wide = x(lines.len()) + (longest + 4) * CHARACTER_WIDTH;
    let high = y(events.len() + 1);
    let mut svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='{wide}' height='{high}'>\
         <defs><marker id='arrow' class='svg-event-shape' markerUnits='userSpaceOnUse' \
         markerWidth='12' markerHeight='10' refX='12' refY='5' orient='auto'><polygon points='0 0, 12 5, 0 10' /></marker></defs>"
    );
    for (line, name) in lines.iter().enumerate() {
        let (x, top, name) = (x(line), MARGIN / 2, escaped(name));
        svg += &format!(
            "<line x1='{x}' y1='{MARGIN}' x2='{x}' y2='{high}' class='svg-actor-timeline' />\
             <text x='{x}' y='{top}' class='svg-actor-label'>{name}</text>"
        );
    }
    for (event, step) in events.iter().zip(1..) {
        let (x2, y2) = (x(event.line), y(step));
        svg += &format!("<g class='step-{step}'>");
        svg += &match event.from {
            Some((line, sent)) => format!(
                "<line x1='{}' y1='{}' x2='{x2}' y2='{y2}' marker-end='url(#arrow)' \
                 class='svg-event-line' />",
                x(line),
                y(sent)
            ),
            None => format!("<circle cx='{x2}' cy='{y2}' r='6' class='svg-event-shape' />"),
        };
        let (x, y, label) = (x(lines.len()) - column_px / 2, y2 + 4, escaped(&event.label));
        let number = first_number + step - 1;
        svg +=
            &format!("<text x='{x}' y='{y}' class='svg-event-label'>{number}. {label}</text></g>");
    }
    svg + "</svg>"
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_arrow_starts_where_it_was_sent() {
        let lines = ["n1".to_owned(), "n2".to_owned()];
        let elected = Event { line: 0, from: None, label: "n1 is elected".to_owned() };
        let prepare = Event { line: 1, from: Some((0, 1)), label: "prepare <1>".to_owned() };
        let svg = draw(&lines, &[elected, prepare]);
        assert!(svg.contains("<circle cx='30' cy='54'"), "{svg}");
        assert!(svg.contains("<line x1='30' y1='54' x2='90' y2='78' marker-end"), "{svg}");
        assert!(svg.contains(">2. prepare &lt;1&gt;</text>"), "{svg}");
    }
}
