using System.Buffers;
using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Http2.Calls;

/// <summary>A gRPC call as a stream of an HTTP/2 connection.</summary>
internal sealed class Http2Call : Http2Stream, ICallTransport
{
    private readonly int _headBytes;                           // bytes of the head that are accounted for
    private HeaderField[] _headers;
    private GrpcCall? _call;                                   // null before the call starts and after its release
    private Upload? _upload;
    private int _withheld;                                     // consumed bytes that are not returned to the stream's window while the upload waits
    private bool _isUnreceived;                                // it counts among the connection's unreceived calls
    private bool _hasBegun;                                    // headers were sent

    /// <param name="id">Number of the stream.</param>
    /// <param name="head">The request's headers. Their memory is accounted for until <see cref="Release"/>.</param>
    public Http2Call(Http2Connection connection, int id, RequestHead head)
        : base(connection, id)
    {
        (_headers, _headBytes) = (head.Fields, head.HeldBytes);
        HoldHead(_headBytes);
    }

    /// <inheritdoc/>
    public EndPoint? Remote => Connection.Context.RemoteEndPoint;

    /// <inheritdoc/>
    public IFeatureCollection Features => Connection.Context.Features;

    /// <inheritdoc/>
    public int UnreceivedCalls => Connection.UnreceivedCalls;

    /// <inheritdoc/>
    public TimeSpan InputDelay => Connection.InputAge;

    public void Begin(GrpcServer server, GrpcMethod method)
    {
        Connection.HasUrgentCalls |= method.IsUrgent;
        server.Begin(method, this, out var call);
        Connection.CountCall(isRefused: call is null);
        if (call is not null && method.IsUnary)
        {
            _isUnreceived = true;
            Connection.CountUnreceived(1);
        }

        _call = call;
        call?.Start();
    }

    /// <inheritdoc/>
    public override void Receive(in ReadOnlySequence<byte> data, bool isLast)
    {
        if (isLast)
        {
            EndReceiving();
        }

        if (_call is { } call)
        {
            call.Receive(data, isLast);
        }
        else
        {
            Consume((int)data.Length);
        }
    }

    /// <inheritdoc/>
    public override void Abort() => _call?.Abort();

    /// <inheritdoc/>
    public string? Header(string name)
    {
        foreach (var field in _headers)
        {
            if (field.IsNamed(name))
            {
                return field.Text;
            }
        }

        return null;
    }

    /// <inheritdoc/>
    public Metadata Metadata()
    {
        var metadata = new Metadata();
        foreach (var field in _headers)
        {
            GrpcHeaders.AddTo(metadata, field.NameText, field.Text);
        }

        return metadata;
    }

    /// <inheritdoc/>
    public bool IsBehind => Connection.Memory.IsBehind;

    /// <inheritdoc/>
    public bool IsClosed => IsOutputOver || Connection.Memory.IsEvicted;

    /// <inheritdoc/>
    public void Hold(long bytes) => Connection.Memory.Hold(bytes, HeldFor.Request);

    /// <inheritdoc/>
    public void HoldRunning(long bytes) => Connection.Memory.Hold(bytes, HeldFor.Running);

    /// <inheritdoc/>
    public bool TryBeginUpload(int bytes)
    {
        if (Connection.Memory.TryBeginUpload(bytes) is not { } upload)
        {
            return false;
        }

        Interlocked.Exchange(ref _upload, upload);
        if (Volatile.Read(ref _call) is null)
        {
            upload.Dispose();                                  // the deadline has passed meanwhile
        }
        else if (!upload.Admitted.IsCompleted)
        {
            upload.Admitted.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(ReplenishWithheld);
        }

        return true;
    }

    /// <inheritdoc/>
    public void Consume(int bytes)
    {
        if (_upload is not { } upload)
        {
            Connection.Consume(this, bytes);
            return;
        }

        Connection.Consume(bytes);                             // the connection's other calls continue
        Connection.Memory.Take(bytes);
        Interlocked.Add(ref _withheld, bytes);
        if (upload.Admitted.IsCompleted)
        {
            ReplenishWithheld();
        }
    }

    /// <inheritdoc/>
    public bool TryDisposeAfterResponse(IDisposable held) => Output.TryDisposeAtEnd(this, held);

    /// <inheritdoc/>
    public void SendHeaders(Metadata headers)
    {
        if (!Interlocked.Exchange(ref _hasBegun, true))
        {
            Output.SendHeaders(this, GrpcHeaders.BeginWith(headers));
            Output.FlushSoon();
        }
    }

    /// <inheritdoc/>
    public Task SendMessage(DataWriter message, bool isFollowed)
    {
        if (!Interlocked.Exchange(ref _hasBegun, true))
        {
            Output.SendHeaders(this, GrpcHeaders.Begin);
        }

        var sent = Output.SendData(this, message);
        if (!isFollowed || !sent.IsCompleted)
        {
            Output.FlushSoon();
        }

        return sent;
    }

    /// <inheritdoc/>
    public void SendOnlyMessage(DataWriter message, Metadata? trailers) =>
        Output.SendAll(this, Interlocked.Exchange(ref _hasBegun, true) ? [] : GrpcHeaders.Begin, message, GrpcHeaders.EndWith(Status.DefaultSuccess, trailers));

    /// <inheritdoc/>
    public void SendStatus(Status status, Metadata? trailers) =>
        Output.SendLast(this, Interlocked.Exchange(ref _hasBegun, true) ? GrpcHeaders.EndWith(status, trailers) : GrpcHeaders.Only(status, trailers));

    /// <inheritdoc/>
    public void SendTimeout(Status status) => Output.SendReset(this, Http2Error.Cancel);

    /// <inheritdoc/>
    public void Release()
    {
        EndReceiving();
        HoldHead(-_headBytes);
        (_headers, _call) = ([], null);                        // the response may wait for a long time, and must not keep the request in memory
        Output.ReleaseRequest();
        Volatile.Read(ref _upload)?.Dispose();
    }

    private void EndReceiving()
    {
        if (Interlocked.Exchange(ref _isUnreceived, false))
        {
            Connection.CountUnreceived(-1);
        }
    }

    private void ReplenishWithheld() => Connection.Replenish(this, Interlocked.Exchange(ref _withheld, 0));

    private void HoldHead(int bytes)
    {
        if (bytes != 0)
        {
            Connection.Memory.Hold(bytes, HeldFor.Head);
        }
    }
}
