//! Draws a load's throughput and latency over time, as SVG.

use crate::format::figures::figure;
use crate::probe::timeline::Second;
use e2l_cli::error::{CliError, CliResult};
use plotters::coord::Shift;
use plotters::coord::ranged1d::{AsRangedCoord, ValueFormatter};
use plotters::prelude::*;
use std::error::Error;

/// Width and height in pixels.
const SIZE: (u32, u32) = (960, 640);
const FONT: &str = "sans-serif";
const GRID: RGBColor = RGBColor(229, 231, 235);

/// One line of a panel.
struct Series {
    name: &'static str,
    colour: RGBColor,
    /// Whether the area below the line is filled.
    filled: bool,
    /// Returns the value of one second. The line is interrupted where there is none.
    value: fn(&Second) -> Option<f64>,
}

const THROUGHPUT: [Series; 1] = [Series {
    name: "final on all peers",
    colour: RGBColor(37, 99, 235),
    filled: true,
    value: |second| Some(second.events_per_second),
}];
const LATENCY: [Series; 2] = [
    Series {
        name: "p50",
        colour: RGBColor(5, 150, 105),
        filled: false,
        value: |second| second.latency_p50_ms,
    },
    Series {
        name: "p99",
        colour: RGBColor(234, 88, 12),
        filled: false,
        value: |second| second.latency_p99_ms,
    },
];

/// Returns an SVG document with two panels: throughput above latency.
///
/// # Errors
/// The layout fails, which is a defect.
pub fn chart(title: &str, subtitle: &str, seconds: &[Second]) -> CliResult<String> {
    let mut svg = String::new();
    draw(&mut svg, title, subtitle, seconds).map_err(|error| {
        CliError::usage(
            format!("cannot draw the chart: {error}"),
            "report this as a defect",
        )
    })?;
    Ok(svg)
}

fn draw(svg: &mut String, title: &str, subtitle: &str, seconds: &[Second]) -> Result<(), Box<dyn Error>> {
    let page = SVGBackend::with_string(svg, SIZE).into_drawing_area();
    page.fill(&WHITE)?;
    let body = page
        .margin(12, 0, 0, 0)
        .titled(title, (FONT, 22))?
        .titled(subtitle, (FONT, 15))?;
    let (upper, lower) = body.split_vertically(body.dim_in_pixel().1 / 2);

    let highest = values(&THROUGHPUT, seconds).fold(1.0, f64::max);
    panel(
        &upper,
        "Throughput, events per second",
        0.0..highest * 1.2,
        &THROUGHPUT,
        seconds,
    )?;

    let highest = values(&LATENCY, seconds).fold(1.0, f64::max);
    // A logarithmic axis cannot begin at 0.
    let lowest = values(&LATENCY, seconds).fold(highest, f64::min).max(1e-3);
    // Whole decades, so that the axis always has labels.
    let decades = 10f64.powf(lowest.log10().floor())..10f64.powf(highest.log10().floor() + 1.0);
    panel(
        &lower,
        "Latency until final, milliseconds (logarithmic)",
        decades.log_scale(),
        &LATENCY,
        seconds,
    )?;
    Ok(page.present()?)
}

fn values(lines: &[Series], seconds: &[Second]) -> impl Iterator<Item = f64> {
    lines
        .iter()
        .flat_map(|line| seconds.iter().filter_map(line.value))
}

fn panel<Y>(
    area: &DrawingArea<SVGBackend<'_>, Shift>,
    title: &str,
    range: Y,
    lines: &[Series],
    seconds: &[Second],
) -> Result<(), Box<dyn Error>>
where
    Y: AsRangedCoord<Value = f64>,
    Y::CoordDescType: ValueFormatter<f64>,
{
    let end = seconds.last().map_or(1.0, |second| second.at.max(1e-3));
    let mut chart = ChartBuilder::on(area)
        .caption(title, (FONT, 17))
        .margin(12)
        .x_label_area_size(40)
        .y_label_area_size(64)
        .build_cartesian_2d(0.0..end, range)?;
    chart
        .configure_mesh()
        .disable_x_mesh()
        .max_light_lines(0)
        .bold_line_style(GRID)
        .label_style((FONT, 15))
        .x_desc("seconds since the first send")
        .x_label_formatter(&|x| figure(*x))
        .y_label_formatter(&|y| figure(*y))
        .draw()?;
    for line in lines {
        let stroke = line.colour.stroke_width(2);
        for segment in segments(line, seconds) {
            if let [point] = segment[..] {
                chart.draw_series([Circle::new(point, 3, line.colour.filled())])?;
                continue;
            }
            if line.filled {
                chart.draw_series(AreaSeries::new(segment.clone(), 0.0, line.colour.mix(0.12)))?;
            }
            chart.draw_series(LineSeries::new(segment, stroke))?;
        }
        // An empty series gives the line exactly one entry in the legend.
        chart
            .draw_series(LineSeries::new([], stroke))?
            .label(line.name)
            .legend(move |(x, y)| PathElement::new([(x, y), (x + 20, y)], stroke));
    }
    chart
        .configure_series_labels()
        .position(SeriesLabelPosition::UpperRight)
        .label_font((FONT, 15))
        .draw()?;
    Ok(())
}

/// Returns the unbroken parts of a line. Each second's value is placed in the middle of that second.
fn segments(line: &Series, seconds: &[Second]) -> Vec<Vec<(f64, f64)>> {
    let starts = std::iter::once(0.0).chain(seconds.iter().map(|second| second.at));
    let points = starts
        .zip(seconds)
        .map(|(start, second)| Some(((start + second.at) / 2.0, (line.value)(second)?)));
    let points = Vec::from_iter(points);
    let segments = points
        .split(Option::is_none)
        .filter(|segment| !segment.is_empty());
    segments
        .map(|segment| segment.iter().flatten().copied().collect())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(latencies: &[Option<f64>]) -> Vec<Second> {
        let second = |(at, latency): (u8, &Option<f64>)| Second {
            at: at.into(),
            events_per_second: 30_000.0 + f64::from(at) * 500.0,
            latency_p50_ms: *latency,
            latency_p99_ms: latency.map(|latency| latency * 9.0),
            rss_bytes: 0,
        };
        (1..).zip(latencies).map(second).collect()
    }

    #[test]
    fn a_line_is_broken_where_nothing_is_known() {
        let seconds = seconds(&[Some(2.0), Some(3.0), None, Some(2.0)]);
        assert_eq!(
            segments(&LATENCY[0], &seconds),
            [vec![(0.5, 2.0), (1.5, 3.0)], vec![(3.5, 2.0)]]
        );
        let svg = chart("a < b & c", "", &seconds).unwrap();
        assert_eq!(svg.matches("<circle").count(), 2, "a single point is a dot");
        assert!(svg.contains("a &lt; b &amp; c"));
    }

    #[test]
    fn flat_and_missing_values_are_drawn() {
        for latencies in [
            &[][..],
            &[None],
            &[Some(0.0)],
            &[Some(10.0), Some(10.0)],
            &[Some(0.2), Some(90_000.0)],
        ] {
            let svg = chart("title", "subtitle", &seconds(latencies)).unwrap();
            assert!(
                svg.starts_with("<svg ") && !svg.contains("NaN") && !svg.contains("inf"),
                "{svg}"
            );
        }
    }
}
