//! Aligns the columns of a table.

/// Returns a line for each row. The columns with the indexes in `right` are aligned to the right. An empty column is
/// left out. The last cell of a row may be longer than its column, if that is aligned to the left.
pub fn aligned(rows: &[impl AsRef<[String]>], right: &[usize]) -> Vec<String> {
    let rows = || rows.iter().map(AsRef::as_ref);
    let is_padded = |row: &[String], column| column + 1 < row.len() || right.contains(&column);
    let width = |column| {
        let cells = rows().filter(|row| is_padded(row, column)).filter_map(|row| row.get(column));
        cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
    };
    let widths = Vec::from_iter((0..rows().map(<[_]>::len).max().unwrap_or(0)).map(width));

    let line = |row: &[String]| {
        let cells = row.iter().zip(&widths).enumerate().map(|(column, (cell, &width))| {
            if right.contains(&column) {
                format!("{cell:>width$}")
            } else {
                format!("{cell:width$}")
            }
        });
        Vec::from_iter(cells.filter(|cell| !cell.is_empty())).join("  ").trim_end().to_owned()
    };
    rows().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_cells() {
        let rows = [&["name", "", "n", "note"][..], &["é", "", "100", ""], &["a remark alone"]];
        let rows = rows.map(|row| Vec::from_iter(row.iter().map(|cell| cell.to_string())));
        assert_eq!(aligned(&rows, &[2]), ["name    n  note", "é     100", "a remark alone"]);
    }
}
