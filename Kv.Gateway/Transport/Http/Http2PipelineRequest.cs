using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using Kv.Gateway.Http2;
using Kv.Gateway.Logging;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Net.Http.Headers;

namespace Kv.Gateway.Http;

/// <summary>An HTTP/2 request that is not a gRPC call: it is served by the same ASP.NET pipeline as HTTP/1.1 requests.</summary>
/// <remarks>
/// Flow control limits the buffered request body, and the response body stays buffered until the client reads it. When memory is short,
/// a client with many unread responses has its next request delayed, as for gRPC calls.
/// </remarks>
internal sealed class Http2PipelineRequest
    : Http2Stream, IHttpResponseFeature, IHttpResponseBodyFeature, IHttpRequestLifetimeFeature, IHttpRequestBodyDetectionFeature
{
    private readonly Lock _gate = new();
    private readonly PooledBuffer _body = new();
    private readonly CancellationTokenSource _aborted = new();
    private readonly Stack<(Func<object, Task> Callback, object State)> _starting = new(), _completed = new();
    private TaskCompletionSource? _reading;                    // completes when more of the body arrives
    private bool _isBodyOver;
    private bool _hasLeft;                                     // the pipeline has returned
    private bool _isHead;
    private int _headBytes;                                    // as counted in the memory limit

    /// <param name="id">Number of the stream.</param>
    public Http2PipelineRequest(Http2Connection connection, int id)
        : base(connection, id)
    {
        Stream = new HttpBodyStream(ReadAsync, WriteAsync);
        Writer = PipeWriter.Create(Stream);
    }

    /// <inheritdoc/>
    public int StatusCode { get; set; } = StatusCodes.Status200OK;

    /// <inheritdoc/>
    public string? ReasonPhrase { get; set; }

    /// <inheritdoc/>
    public IHeaderDictionary Headers { get; set; } = new HeaderDictionary();

    /// <inheritdoc/>
    public Stream Body
    {
        get => Stream;
        set => throw new NotSupportedException("The answer goes to the client.");
    }

    /// <inheritdoc/>
    public bool HasStarted { get; private set; }

    /// <inheritdoc/>
    public Stream Stream { get; }

    /// <inheritdoc/>
    public PipeWriter Writer { get; }

    /// <inheritdoc/>
    public CancellationToken RequestAborted
    {
        get => _aborted.Token;
        set => throw new NotSupportedException("The end of a request is its client's to say.");
    }

    /// <inheritdoc/>
    public bool CanHaveBody => true;

    /// <inheritdoc/>
    public override void Receive(in ReadOnlySequence<byte> data, bool isLast)
    {
        TaskCompletionSource? reading;
        lock (_gate)
        {
            if (_hasLeft)
            {
                Connection.Consume(this, (int)data.Length);
                return;
            }

            data.CopyTo(_body.Next((int)data.Length));
            _isBodyOver = isLast;
            (reading, _reading) = (_reading, null);
        }

        reading?.TrySetResult();
    }

    /// <inheritdoc/>
    public override void Abort()
    {
        TaskCompletionSource? reading;
        lock (_gate)
        {
            _isBodyOver = true;
            (reading, _reading) = (_reading, null);
        }

        _aborted.Cancel();
        reading?.TrySetException(new IOException("The client has cancelled the request."));
    }

    /// <inheritdoc/>
    void IHttpRequestLifetimeFeature.Abort()
    {
        Output.SendReset(this, Http2Error.Internal);
        Abort();
    }

    /// <summary>Serves the request off the connection's reading thread.</summary>
    public void Begin(RequestHead head, RequestDelegate pipeline, ILogger log)
    {
        Connection.Memory.Hold(_headBytes = head.HeldBytes, HeldFor.Head);
        _isHead = head.Method.SequenceEqual("HEAD"u8);
        var features = new FeatureCollection(Connection.Context.Features);
        features.Set<IHttpRequestFeature>(RequestOf(head, Connection, Stream));
        features.Set<IHttpResponseFeature>(this);
        features.Set<IHttpResponseBodyFeature>(this);
        features.Set<IHttpRequestLifetimeFeature>(this);
        features.Set<IHttpRequestBodyDetectionFeature>(this);
        features.Set<IHttpConnectionFeature>(AddressesOf(Connection.Context));
        _ = Task.Run(() => RunAsync(features, pipeline, log));
    }

    /// <inheritdoc/>
    public void OnStarting(Func<object, Task> callback, object state) => _starting.Push((callback, state));

    /// <inheritdoc/>
    public void OnCompleted(Func<object, Task> callback, object state) => _completed.Push((callback, state));

    /// <inheritdoc/>
    public void DisableBuffering()
    {
    }

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        if (HasStarted)
        {
            return;
        }

        while (_starting.TryPop(out var starting))
        {
            await starting.Callback(starting.State).ConfigureAwait(false);
        }

        HasStarted = true;
        if (!Headers.ContainsKey(HeaderNames.Date))
        {
            Headers.Date = DateTimeOffset.UtcNow.ToString("r", CultureInfo.InvariantCulture);
        }

        var block = new HpackWriter().Status(StatusCode);
        foreach (var (name, values) in Headers)
        {
            foreach (var value in values)
            {
                block.Field(name.ToLowerInvariant(), value ?? "");
            }
        }

        Output.SendHeaders(this, block.ToArray());
    }

    /// <inheritdoc/>
    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        SendFileFallback.SendFileAsync(Stream, path, offset, count, cancellationToken);

    /// <inheritdoc/>
    public async Task CompleteAsync()
    {
        await Writer.CompleteAsync().ConfigureAwait(false);
        await StartAsync().ConfigureAwait(false);
        Output.SendLast(this, ReadOnlyMemory<byte>.Empty);
    }

    /// <summary>Converts a request's head for ASP.NET Core.</summary>
    public static HttpRequestFeature RequestOf(RequestHead head, Http2Connection connection, Stream body)
    {
        var target = head.Path?.Text ?? "";
        var question = target.IndexOf('?', StringComparison.Ordinal);
        var path = question < 0 ? target : target[..question];
        IHeaderDictionary headers = new HeaderDictionary();
        foreach (var field in head.Fields)
        {
            headers.Append(field.NameText, field.Text);
        }

        headers.Host = head.Host;
        if (head.ContentType is { } type)
        {
            headers.ContentType = type.Text;
        }

        return new HttpRequestFeature
        {
            Protocol = HttpProtocol.Http2,
            Scheme = connection.Context.Features.Get<ITlsConnectionFeature>() is null ? Uri.UriSchemeHttp : Uri.UriSchemeHttps,
            Method = Encoding.ASCII.GetString(head.Method),
            Path = path.StartsWith('/') ? Uri.UnescapeDataString(path) : "/" + path,
            QueryString = question < 0 ? "" : target[question..],
            RawTarget = target,
            Headers = headers,
            Body = body,
        };
    }

    private static HttpConnectionFeature AddressesOf(ConnectionContext connection)
    {
        var (local, remote) = (connection.LocalEndPoint as IPEndPoint, connection.RemoteEndPoint as IPEndPoint);
        return new HttpConnectionFeature
        {
            ConnectionId = connection.ConnectionId,
            LocalIpAddress = local?.Address,
            LocalPort = local?.Port ?? 0,
            RemoteIpAddress = remote?.Address,
            RemotePort = remote?.Port ?? 0,
        };
    }

    private async Task RunAsync(FeatureCollection features, RequestDelegate pipeline, ILogger log)
    {
        if (_aborted.IsCancellationRequested)
        {
            Output.SendReset(this, Http2Error.Cancel);     // the handler no longer reads the body
        }
        else if (await Connection.Memory.WaitAsync(_aborted.Token).ConfigureAwait(false))
        {
            await ServeAsync(features, pipeline, log).ConfigureAwait(false);
        }
        else
        {
            Output.SendLast(this, new HpackWriter().Status(StatusCodes.Status503ServiceUnavailable).ToArray());    // no body: it would need memory too
        }

        lock (_gate)
        {
            (_isBodyOver, _hasLeft) = (true, true);
            Connection.Consume(this, _body.Length);            // the unread body must not block the connection's shared window
            _body.Dispose();
        }

        Connection.Memory.Hold(-_headBytes, HeldFor.Head);
        Output.ReleaseRequest();
    }

    private async Task ServeAsync(FeatureCollection features, RequestDelegate pipeline, ILogger log)
    {
        var context = new DefaultHttpContext(features);
        try
        {
            await pipeline(context).ConfigureAwait(false);
            await CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            if (!_aborted.IsCancellationRequested)
            {
                log.CallFailed(context.Request.Path.Value ?? "", failure);
            }

            Output.SendReset(this, Http2Error.Internal);
        }

        while (_completed.TryPop(out var completed))
        {
            await completed.Callback(completed.State).ConfigureAwait(false);
        }
    }

    private async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancel)
    {
        while (true)
        {
            Task more;
            lock (_gate)
            {
                if (_body.Length > 0 || _isBodyOver)
                {
                    var read = Math.Min(buffer.Length, _body.Length);
                    _body.Unread.Span[..read].CopyTo(buffer.Span);
                    _body.Take(read);
                    Connection.Consume(this, read);
                    return read;
                }

                more = (_reading = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await more.WaitAsync(cancel).ConfigureAwait(false);
        }
    }

    private async Task WriteAsync(ReadOnlyMemory<byte> part)
    {
        await StartAsync().ConfigureAwait(false);
        if (part.IsEmpty || _isHead)
        {
            Output.FlushSoon();
            return;
        }

        var data = new DataWriter();
        data.Begin(part.Length);
        data.Write(part.Span);
        part = default;                                        // only the copy is counted, so release the original while the client reads
        var sent = Output.SendData(this, data);
        Output.FlushSoon();
        await sent.ConfigureAwait(false);
    }
}
