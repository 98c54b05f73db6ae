//! A connection to a containerd.

use super::api::containers::containers_client::ContainersClient;
use super::api::containers::{Container, GetContainerRequest, ListContainersRequest};
use super::api::content::ReadContentRequest;
use super::api::content::content_client::ContentClient;
use super::api::cri::runtime_service_client::RuntimeServiceClient;
use super::api::cri::{self, ContainerStatus, ContainerStatusRequest};
use super::api::events::events_client::EventsClient;
use super::api::events::{Envelope, SubscribeRequest};
use super::api::images::GetImageRequest;
use super::api::images::images_client::ImagesClient;
use super::api::namespaces::ListNamespacesRequest;
use super::api::namespaces::namespaces_client::NamespacesClient;
use super::api::tasks::tasks_client::TasksClient;
use super::api::tasks::{GetRequest, ListTasksRequest, Process};
use super::api::version::version_client::VersionClient;
use super::resources;
use crate::causes::whole;
use e2l_ledger::event::Resources;
use hyper_util::rt::TokioIo;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::net::UnixStream;
use tokio::time::timeout;
use tonic::metadata::{AsciiMetadataValue, MetadataMap};
use tonic::transport::{Channel, Endpoint, Uri};
use tonic::{Code, Request, Response, Status, Streaming};

/// Longest wait for an answer.
const ANSWER: Duration = Duration::from_secs(30);
/// Names the namespace of a request.
const NAMESPACE: &str = "containerd-namespace";
/// Largest message that is taken, bytes; containerd sends up to 16 MiB.
const MAX_MESSAGE: usize = 16 << 20;
/// Events of these topics are asked for.
const TOPICS: [&str; 2] = [r#"topic~="^/containers/""#, r#"topic~="^/tasks/""#];

/// Why containerd does not answer as it should.
#[derive(Debug, thiserror::Error)]
pub enum ContainerdError {
    /// It cannot be reached.
    #[error("no connection: {0}")]
    Connect(String),
    /// It refuses, or hangs up.
    #[error("{what}: {}", .status.message())]
    Refused {
        /// What was asked.
        what: &'static str,
        /// Its answer.
        status: Box<Status>,
    },
}

impl ContainerdError {
    /// Whether an answer was too large to be sent. containerd stores containers that it cannot send.
    pub fn is_too_large(&self) -> bool {
        matches!(self, Self::Refused { status, .. } if matches!(status.code(), Code::ResourceExhausted | Code::OutOfRange))
    }

    /// Of a stream that breaks off.
    pub fn interrupted(status: Status) -> Self {
        refused("events")(status)
    }
}

/// See the module.
#[derive(Clone)]
pub struct Client {
    channel: Channel,
}

impl Client {
    /// Connects to a socket.
    ///
    /// # Errors
    /// Nobody listens there.
    pub async fn connect(socket: &Path) -> Result<Self, ContainerdError> {
        let socket = socket.to_owned();
        let connector = tower::service_fn(move |_: Uri| {
            let socket = socket.clone();
            async move { Ok::<_, io::Error>(TokioIo::new(UnixStream::connect(socket).await?)) }
        });
        // The name is for HTTP only.
        let endpoint = Endpoint::from_static("http://containerd").connect_timeout(ANSWER);
        let channel = endpoint.connect_with_connector(connector).await;
        Ok(Self {
            channel: channel.map_err(|error| ContainerdError::Connect(whole(&error)))?,
        })
    }

    /// Its version.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn version(&self) -> Result<String, ContainerdError> {
        let asked = VersionClient::new(self.channel.clone()).version(within(())).await;
        let answer = asked.map_err(refused("version"))?;
        Ok(answer.into_inner().version)
    }

    /// Subscribes to its events. It answers with the first one.
    ///
    /// # Errors
    /// It hangs up.
    pub async fn subscribe(&self) -> Result<Streaming<Envelope>, ContainerdError> {
        let mut client = EventsClient::new(self.channel.clone()).max_decoding_message_size(MAX_MESSAGE);
        let filters = TOPICS.map(str::to_owned).to_vec();
        let asked = client.subscribe(SubscribeRequest { filters }).await;
        asked.map(Response::into_inner).map_err(refused("events"))
    }

    /// The namespaces that it knows.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn namespaces(&self) -> Result<Vec<String>, ContainerdError> {
        let request = within(ListNamespacesRequest::default());
        let asked = NamespacesClient::new(self.channel.clone()).list(request).await;
        let answer = asked.map_err(refused("namespaces"))?.into_inner();
        Ok(answer.namespaces.into_iter().map(|one| one.name).collect())
    }

    /// All containers of a namespace, one after the other, since each brings its whole specification; of that only what it
    /// reserves is kept.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn containers(
        &self,
        namespace: &str,
    ) -> Result<Vec<(Container, Option<Resources>)>, ContainerdError> {
        let mut client = ContainersClient::new(self.channel.clone()).max_decoding_message_size(MAX_MESSAGE);
        let request = of_namespace(namespace, ListContainersRequest::default());
        let mut stream = match client.list_stream(request).await {
            Ok(answer) => answer.into_inner(),
            Err(status) if is_gone(&status) => return Ok(Vec::new()),
            Err(status) => return Err(refused("containers")(status)),
        };
        let mut all = Vec::new();
        while let Some(message) = stream.message().await.map_err(refused("containers"))? {
            all.extend(message.container.map(with_resources));
        }
        Ok(all)
    }

    /// A container, and what it reserves; `None` if there is none.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn container(
        &self,
        namespace: &str,
        id: &str,
    ) -> Result<Option<(Container, Option<Resources>)>, ContainerdError> {
        let mut client = ContainersClient::new(self.channel.clone()).max_decoding_message_size(MAX_MESSAGE);
        let request = of_namespace(namespace, GetContainerRequest { id: id.to_owned() });
        match client.get(request).await {
            Ok(answer) => Ok(answer.into_inner().container.map(with_resources)),
            Err(status) if is_gone(&status) => Ok(None),
            Err(status) => Err(refused("container")(status)),
        }
    }

    /// The tasks of a namespace: of each container that has one, its process.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn tasks(&self, namespace: &str) -> Result<Vec<Process>, ContainerdError> {
        let mut client = TasksClient::new(self.channel.clone()).max_decoding_message_size(MAX_MESSAGE);
        let asked = client.list(of_namespace(namespace, ListTasksRequest::default()));
        let answer = asked.await.map_err(refused("tasks"))?;
        Ok(answer.into_inner().tasks)
    }

    /// The task of a container; `None` if it has none. A list leaves out whose shim does not answer, and this is an error
    /// then.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn task(&self, namespace: &str, id: &str) -> Result<Option<Process>, ContainerdError> {
        let container_id = id.to_owned();
        let request = of_namespace(namespace, GetRequest { container_id });
        match TasksClient::new(self.channel.clone()).get(request).await {
            Ok(answer) => Ok(answer.into_inner().process),
            Err(status) if is_gone(&status) => Ok(None),
            Err(status) => Err(refused("task")(status)),
        }
    }

    /// The ids of all containers of Kubernetes, without the pods' sandboxes.
    ///
    /// # Errors
    /// It does not answer, or does not serve Kubernetes.
    pub async fn cri_containers(&self) -> Result<Vec<String>, ContainerdError> {
        let mut client =
            RuntimeServiceClient::new(self.channel.clone()).max_decoding_message_size(MAX_MESSAGE);
        let asked = client
            .list_containers(within(cri::ListContainersRequest {}))
            .await;
        let answer = asked.map_err(refused("Kubernetes's containers"))?.into_inner();
        Ok(answer.containers.into_iter().map(|one| one.id).collect())
    }

    /// The status of a container of Kubernetes; `None` if there is none, or if the id is a sandbox's.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn cri_status(&self, id: &str) -> Result<Option<ContainerStatus>, ContainerdError> {
        let container_id = id.to_owned();
        let request = within(ContainerStatusRequest { container_id });
        // A status repeats the pod's hooks, which its author can make megabytes long.
        let mut client =
            RuntimeServiceClient::new(self.channel.clone()).max_decoding_message_size(MAX_MESSAGE);
        match client.container_status(request).await {
            Ok(answer) => Ok(answer.into_inner().status),
            Err(status) if is_gone(&status) => Ok(None),
            Err(status) => Err(refused("container status")(status)),
        }
    }

    /// A blob; `None` if there is none. Of a blob that is larger than a message only the beginning is returned.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn blob(&self, namespace: &str, digest: String) -> Result<Option<Vec<u8>>, ContainerdError> {
        let read = async {
            let request = of_namespace(namespace, ReadContentRequest { digest });
            let mut parts = ContentClient::new(self.channel.clone())
                .read(request)
                .await?
                .into_inner();
            let mut blob = Vec::new();
            while blob.len() < MAX_MESSAGE
                && let Some(part) = parts.message().await?
            {
                blob.extend(part.data);
            }
            Ok(blob)
        };
        match read.await {
            Ok(blob) => Ok(Some(blob)),
            Err(status) if is_gone(&status) => Ok(None),
            Err(status) => Err(refused("content")(status)),
        }
    }

    /// The digest that an image's name stands for now; `None` if there is none.
    ///
    /// # Errors
    /// It does not answer.
    pub async fn image_digest(
        &self,
        namespace: &str,
        image: &str,
    ) -> Result<Option<String>, ContainerdError> {
        let request = of_namespace(
            namespace,
            GetImageRequest {
                name: image.to_owned(),
            },
        );
        match ImagesClient::new(self.channel.clone()).get(request).await {
            Ok(answer) => {
                let target = answer.into_inner().image.and_then(|image| image.target);
                Ok(target
                    .map(|target| target.digest)
                    .filter(|digest| !digest.is_empty()))
            }
            Err(status) if is_gone(&status) => Ok(None),
            Err(status) => Err(refused("image")(status)),
        }
    }
}

fn with_resources(mut container: Container) -> (Container, Option<Resources>) {
    let resources = resources::take(&mut container);
    (container, resources)
}

/// Whether somebody answers at a socket.
///
/// # Errors
/// Nobody does within `max_wait`.
pub async fn is_there(socket: PathBuf, max_wait: Duration) -> Result<(), String> {
    let asked = async { Client::connect(&socket).await?.version().await };
    match timeout(max_wait, asked).await {
        Ok(answer) => answer.map(|_| ()).map_err(|error| error.to_string()),
        Err(_) => Err(format!("version: no answer within {} s", max_wait.as_secs_f32())),
    }
}

fn is_gone(status: &Status) -> bool {
    status.code() == Code::NotFound
}

fn within<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(ANSWER);
    request
}

fn of_namespace<T>(namespace: &str, message: T) -> Request<T> {
    let mut request = within(message);
    set_namespace(request.metadata_mut(), namespace);
    request
}

fn set_namespace(metadata: &mut MetadataMap, namespace: &str) {
    // containerd takes letters, digits, dots, dashes and underscores only: what is none it refuses for want of a name.
    if let Ok(value) = AsciiMetadataValue::try_from(namespace) {
        metadata.insert(NAMESPACE, value);
    }
}

fn refused(what: &'static str) -> impl Fn(Status) -> ContainerdError {
    move |status| ContainerdError::Refused {
        what,
        status: Box::new(status),
    }
}
