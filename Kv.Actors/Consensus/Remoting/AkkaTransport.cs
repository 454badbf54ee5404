using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Kv.Actors.Remoting;

/// <summary>Passes the settings of <see cref="AkkaTransport"/> to Akka.Remote, which creates the transport by name.</summary>
/// <param name="streams">Opens and accepts the streams.</param>
/// <param name="maxBytes">Size limit of a message.</param>
internal sealed class AkkaTransportSetup(IAkkaStreams streams, int maxBytes) : Setup
{
    private const int MaxFailures = 256;

    private readonly ConcurrentDictionary<string, string> _failures = new(StringComparer.Ordinal);

    /// <summary>Runs before the transport listens, when the actor system's settings are complete.</summary>
    public Action<ActorSystem>? Prepare { get; init; }

    /// <summary>Opens and accepts the streams.</summary>
    public IAkkaStreams Streams { get; } = streams;

    /// <summary>Size limit of a message in bytes.</summary>
    public int MaxBytes { get; } = maxBytes;

    /// <summary>Returns why the last connection to <c>HOST:PORT</c> has failed; null if it has not.</summary>
    public string? FailureOf(string address) => _failures.GetValueOrDefault(address);

    /// <summary>Records that a connection has succeeded.</summary>
    public void Connected(Address remote) => _failures.TryRemove($"{remote.Host}:{remote.Port}", out _);

    /// <summary>Records that a connection has failed.</summary>
    public void Failed(Address remote, string reason)
    {
        if (_failures.Count >= MaxFailures)
        {
            _failures.Clear();                                 // most of these nodes are long gone
        }

        _failures[$"{remote.Host}:{remote.Port}"] = reason;
    }
}

/// <summary>Connects Akka.Remote over the streams between members. Actor systems are reached at the peer URLs, as <c>akka.http://kv@HOST:PORT</c>.</summary>
internal sealed class AkkaTransport : Transport
{
    /// <summary>Scheme of this transport's addresses.</summary>
    public const string Protocol = "akka." + Scheme;

    private const string Scheme = "http";
    private readonly AkkaTransportSetup _setup;
    private Uri? _address;

    /// <summary>Called by Akka.Remote.</summary>
    public AkkaTransport(ActorSystem system, Config config)
    {
        ArgumentNullException.ThrowIfNull(system);
        (System, Config, SchemeIdentifier) = (system, config, Scheme);
        var setup = system.Settings.Setup.Get<AkkaTransportSetup>();
        _setup = setup.HasValue ? setup.Value : throw new ConfigurationException($"{nameof(AkkaTransport)} serves members that have peer URLs only");
        MaximumPayloadBytes = _setup.MaxBytes;
    }

    private Address Local => new(Scheme, System.Name, _address!.Host, _address.Port);

    /// <inheritdoc/>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var listener = new TaskCompletionSource<IAssociationEventListener>(TaskCreationOptions.RunContinuationsAsynchronously);
        _setup.Prepare?.Invoke(System);
        _address = await _setup.Streams.ListenAsync(async (stream, ended) =>
        {
            // Akka's own handshake identifies the remote system.
            var association = new AkkaAssociation(Local, new Address(Scheme, System.Name, "unknown", 0), stream, _setup.MaxBytes, ended);
            (await listener.Task.WaitAsync(ended).ConfigureAwait(false)).Notify(new InboundAssociation(association));
            await association.ReadAsync().ConfigureAwait(false);
        }).ConfigureAwait(false);
        return (Local, listener);
    }

    /// <inheritdoc/>
    public override bool IsResponsibleFor(Address remote) => true;

    /// <inheritdoc/>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        ArgumentNullException.ThrowIfNull(remoteAddress);
        var url = new UriBuilder(_address!.Scheme, remoteAddress.Host, remoteAddress.Port ?? 0).Uri.GetLeftPart(UriPartial.Authority);
        try
        {
            var stream = await _setup.Streams.ConnectAsync(url, CancellationToken.None).ConfigureAwait(false);
            var association = new AkkaAssociation(Local, remoteAddress, stream, _setup.MaxBytes, CancellationToken.None);
            _setup.Connected(remoteAddress);
            _ = association.ReadAsync();
            return association;
        }
        catch (IOException failure)
        {
            _setup.Failed(remoteAddress, failure.Message);
            throw new InvalidAssociationException(failure.Message);                // without its cause: Akka.Remote logs all of it, stack traces included
        }
    }

    /// <inheritdoc/>
    public override async Task<bool> Shutdown()
    {
        await _setup.Streams.CloseAsync().ConfigureAwait(false);
        return true;
    }

    /// <summary>One stream between two actor systems.</summary>
    private sealed class AkkaAssociation : AssociationHandle
    {
        private const int BufferBytes = 16 * 1024;
        private const long MaxWaitingBytes = 16 << 20;
        private readonly Lock _gate = new();
        private readonly Stream _stream;
        private readonly int _maxBytes;
        private readonly PeerSendQueue _queue = new(MaxWaitingBytes, BufferBytes);
        private readonly PeerStreamWriter _writer;
        private readonly CancellationToken _ended;

        public AkkaAssociation(Address local, Address remote, Stream stream, int maxBytes, CancellationToken ended)
            : base(local, remote)
        {
            (_stream, _maxBytes, _ended) = (stream, maxBytes, ended);
            _writer = new PeerStreamWriter(stream, _queue, _gate);
        }

        public override bool Write(ByteString payload)
        {
            lock (_gate)
            {
                if (!_queue.TryAdd(payload.Length, out var destination))
                {
                    return false;
                }

                payload.Span.CopyTo(destination);
            }

            _writer.Flush();
            return true;
        }

        [Obsolete("Use the method that states reasons to make sure disassociation reasons are logged.")]
        public override void Disassociate() => _stream.Dispose();

        /// <summary>Delivers incoming messages until the stream ends.</summary>
        public async Task ReadAsync()
        {
            var listener = await ReadHandlerSource.Task.WaitAsync(_ended).ConfigureAwait(false);
            await using (_stream.ConfigureAwait(false))
            {
                try
                {
                    var reader = new PeerFrameReader(_stream, BufferBytes, _maxBytes, shares: false);
                    while (await reader.ReadAsync(_ended).ConfigureAwait(false) is { Length: > 0 } bytes)
                    {
                        listener.Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(bytes)));
                    }
                }
                catch (Exception ended) when (PeerStreamWriter.IsEnd(ended) || ended is InvalidDataException)
                {
                    // Akka.Remote is told below, and associates again.
                }
                finally
                {
                    _writer.End();
                    listener.Notify(new Disassociated(DisassociateInfo.Unknown));
                }
            }
        }
    }
}
