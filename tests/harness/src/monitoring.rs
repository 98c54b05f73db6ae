//! Reads the daemons' HTTP endpoints for monitoring.

use std::io::{Read, Write};
use std::net::TcpStream;

/// Sends an HTTP GET, and returns the status code and the whole response, including headers.
///
/// # Panics
/// No server answers at `address`.
pub fn http_get(address: &str, path: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(address).expect("it listens");
    write!(
        stream,
        "GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n"
    )
    .expect("it can be asked");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    let status = answer.split(' ').nth(1).expect("a status");
    (status.parse().expect("a number"), answer)
}

/// Returns the value of the metric `name` in Prometheus text, summed over all label sets.
///
/// # Panics
/// The text does not have the metric.
pub fn metric(text: &str, name: &str) -> f64 {
    let lines = text
        .lines()
        .filter(|line| line.split([' ', '{']).next() == Some(name));
    let values = lines.map(|line| {
        let value = line
            .rsplit(' ')
            .next()
            .and_then(|value| value.parse::<f64>().ok());
        value.unwrap_or_else(|| panic!("no number: {line}"))
    });
    values
        .reduce(|sum, value| sum + value)
        .unwrap_or_else(|| panic!("no {name} in {text}"))
}
