namespace Kv.Actors.Remoting;

/// <summary>Opens and accepts the streams of one actor system's Akka.Remote.</summary>
internal interface IAkkaStreams
{
    /// <summary>Passes the streams that other systems open to <paramref name="serve"/>, until <see cref="CloseAsync"/>.</summary>
    /// <returns>The URL at which others reach this system.</returns>
    /// <exception cref="IOException">The address cannot be bound; the message names it.</exception>
    Task<Uri> ListenAsync(Func<Stream, CancellationToken, Task> serve);

    /// <summary>Opens a stream to the system at a URL.</summary>
    /// <exception cref="IOException">It does not answer, or refuses the stream; the message says why.</exception>
    Task<Stream> ConnectAsync(string url, CancellationToken cancel);

    /// <summary>Stops accepting streams.</summary>
    Task CloseAsync();
}
