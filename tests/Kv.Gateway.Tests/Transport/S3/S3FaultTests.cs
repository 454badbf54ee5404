using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Gateway.S3;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.S3;

/// <summary>The store against a scripted server, for the faults that a real one does not produce on demand.</summary>
public sealed class S3FaultTests : IDisposable
{
    private const int Piece = S3ObjectStore.PieceBytes;

    private readonly TcpListener _listener = new(IPAddress.Loopback, FreePorts.Next());
    private readonly ProgressClock _clock = new();
    private readonly S3ObjectStore _store;

    public S3FaultTests()
    {
        AwsEnvironment.IsolateThisProcess();
        _listener.Start();
        _store = new S3ObjectStore(
            S3Location.Parse("s3://bucket/p"), BackgroundExecutor.Threads, _clock, new S3Account($"http://{_listener.LocalEndpoint}", "key", "secret"));
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _store.Dispose();
        _listener.Dispose();
    }

    [Theory]
    [InlineData(403, "QuotaExceeded", "the bucket bucket is full")]
    [InlineData(507, "XMinioStorageFull", "the bucket bucket is full")]
    [InlineData(403, "AccessDenied", "does not permit s3:PutObject")]
    [InlineData(400, "AuthorizationHeaderMalformed", "set AWS_REGION")]
    [InlineData(404, "", "answered with an error (HTTP 404")]
    [InlineData(200, "", "not an S3 server")]
    public async Task A_refused_put_names_the_object_and_the_cause(int status, string code, string expected)
    {
        var put = _store.PutAsync("a/x", new byte[1], Cancel);

        await AnswerAsync(put, _ => (status, code.Length > 0 ? $"<Error><Code>{code}</Code><Message>two\nlines</Message></Error>" : ""));

        Assert.Matches("^cannot write s3://bucket/p/a/x: [^\n]+$", await FailureAsync(put, expected));
    }

    [Fact]
    public async Task An_unreachable_server_is_named()
    {
        var endpoint = _listener.LocalEndpoint;
        _listener.Stop();

        await FailureAsync<StoreUnavailableException>(_store.ListFoldersAsync(Cancel), $"http://{endpoint} is unreachable");
    }

    [Theory]
    [InlineData(false, "")]
    [InlineData(false, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nabc")]
    [InlineData(false, "HTTP/1.1 500 Error\r\nContent-Length: 100\r\n\r\n<Error>")]
    [InlineData(true, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n<ListBucketResult>")]
    public async Task A_server_that_hangs_causes_a_timeout_and_is_disconnected(bool lists, string sent)
    {
        Task call = lists ? _store.ListAsync("a/", "", Cancel) : _store.GetAsync("a/x", Cancel);
        using var connection = await AcceptAsync();
        await connection.SendAsync(sent);

        // The first advance may come before the store has seen the headers, which count as progress.
        while (!call.IsCompleted)
        {
            _clock.Advance(S3ObjectStore.Timeout);
            await Task.Yield();
        }

        await FailureAsync<StoreUnavailableException>(call, "timed out after 30 s");
        await connection.Closed.WaitAsync(PatientTestKit.Patience, Cancel);
    }

    [Fact]
    public async Task A_slow_download_succeeds_while_it_makes_progress()
    {
        var get = _store.GetAsync("a/x", Cancel);
        using var connection = await AcceptAsync();
        var text = $"HTTP/1.1 200 OK\r\nETag: \"not an MD5\"\r\nContent-Length: {4 * Piece}\r\n\r\n";
        for (var piece = 0; piece < 4; piece++, text = new string('x', Piece))
        {
            var progress = _clock.NextProgress();
            await connection.SendAsync(text);
            await progress.WaitAsync(PatientTestKit.Patience, Cancel);
            _clock.Advance(S3ObjectStore.Timeout * 0.9);
        }

        await connection.SendAsync(text);

        Assert.Equal(4 * Piece, (await get)!.Count(static b => b == 'x'));
    }

    [Theory]
    [InlineData("")]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nabc")]
    [InlineData("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n")]
    public async Task A_truncated_response_is_an_outage(string response)
    {
        var get = _store.GetAsync("a/x", Cancel);

        await ServeAsync(get, _ => response);

        await FailureAsync<StoreUnavailableException>(get, "truncated");
    }

    [Theory]
    [InlineData("Connection: close\r\n\r\nabc", "may be truncated")]
    [InlineData("Content-Length: 5000000000\r\n\r\nabc", "exceeds the limit")]
    public async Task An_object_without_a_usable_length_is_an_error(string response, string expected)
    {
        var get = _store.GetAsync("a/x", Cancel);

        await ServeAsync(get, _ => $"HTTP/1.1 200 OK\r\n{response}");

        await FailureAsync(get, expected);
    }

    [Fact]
    public async Task An_object_may_arrive_in_chunks()
    {
        var get = _store.GetAsync("a/x", Cancel);

        await ServeAsync(get, static _ => "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n");

        Assert.Equal("abc"u8.ToArray(), await get);
    }

    [Theory]
    [InlineData("<html><body>A web page</body></html>", "not an S3 server")]
    [InlineData("<ListBucketResult><IsTruncated>false</IsTruncated><Contents>", "not valid XML")]
    [InlineData("<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>", "incomplete")]
    [InlineData("<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken></ListBucketResult>", "incomplete")]
    public async Task A_broken_listing_is_not_taken_for_an_empty_one(string body, string expected)
    {
        var list = _store.ListAsync("a/", "", Cancel);

        await AnswerAsync(list, _ => (200, body));

        await FailureAsync(list, expected);
    }

    [Fact]
    public async Task A_put_has_a_plain_body_and_one_signed_hash()
    {
        var put = _store.PutAsync("a/x", "abc"u8.ToArray(), Cancel);

        var request = Assert.Single(await ServeAsync(put, static _ => "HTTP/1.1 200 OK\r\nETag: \"x\"\r\nContent-Length: 0\r\n\r\n"));

        await put;
        Assert.StartsWith("PUT /bucket/p/a/x ", request, StringComparison.Ordinal);
        Assert.Contains("x-amz-content-sha256: ba7816bf8f01cfea414140de5dae2223b00361a3", request, StringComparison.OrdinalIgnoreCase);
        Assert.Contains("/us-east-1/s3/aws4_request", request, StringComparison.Ordinal);
        Assert.DoesNotMatch("(?i)checksum|chunked|trailer", request);
        Assert.EndsWith("\r\n\r\nabc", request, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_delete_reports_the_objects_that_remain()
    {
        var delete = _store.DeleteAsync(["a/x", "a/y", "a/z"], Cancel);

        var request = Assert.Single(await AnswerAsync(delete, static _ => (200, """
            <DeleteResult>
            <Error><Key>p/a/x</Key><Code>NoSuchKey</Code></Error>
            <Error><Key>p/a/y</Key><Code>AccessDenied</Code><Message>Locked</Message></Error>
            </DeleteResult>
            """)));

        await FailureAsync(delete, "objects not deleted: 1, such as p/a/y (AccessDenied: Locked)");
        Assert.Contains("Content-MD5: ", request, StringComparison.Ordinal);
        Assert.DoesNotMatch("(?i)checksum", request);
    }

    [Fact]
    public async Task An_internal_error_for_one_object_of_a_delete_is_an_outage()
    {
        var delete = _store.DeleteAsync(["a/x"], Cancel);

        await AnswerAsync(delete, static _ => (200, "<DeleteResult><Error><Key>p/a/x</Key><Code>InternalError</Code></Error></DeleteResult>"));

        await FailureAsync<StoreUnavailableException>(delete, "InternalError");
    }

    private static Task<string> FailureAsync(Task call, string expected) => FailureAsync<IOException>(call, expected);

    private static async Task<string> FailureAsync<T>(Task call, string expected)
        where T : IOException
    {
        var message = (await Assert.ThrowsAsync<T>(() => call)).Message;
        Assert.True(message.Contains(expected, StringComparison.Ordinal), message);
        return message;
    }

    private Task<List<string>> AnswerAsync(Task call, Func<string, (int Status, string Body)> answer) => ServeAsync(call, request =>
    {
        var (status, body) = answer(request);
        return $"HTTP/1.1 {status} Status\r\nConnection: close\r\nContent-Length: {body.Length}\r\n\r\n{body}";
    });

    /// <summary>Answers one request on each connection until the call has ended, and returns the requests.</summary>
    private async Task<List<string>> ServeAsync(Task call, Func<string, string> answer)
    {
        List<string> requests = [];
        while (AcceptAsync() is var accepting && await Task.WhenAny(call, accepting) != call)
        {
            using var connection = await accepting;
            requests.Add(connection.Request);
            await connection.SendAsync(answer(connection.Request));
        }

        return requests;
    }

    private async Task<Connection> AcceptAsync()
    {
        var connection = new Connection(await _listener.AcceptSocketAsync(Cancel));
        await connection.ReadRequestAsync();
        return connection;
    }

    private sealed class Connection(Socket socket) : IDisposable
    {
        private readonly StreamReader _reader = new(new NetworkStream(socket, ownsSocket: true), Encoding.Latin1);

        public string Request { get; private set; } = "";

        /// <summary>Completes when the client closes or resets the connection.</summary>
        public Task Closed => Task.WhenAny(_reader.ReadToEndAsync(Cancel));

        public async Task ReadRequestAsync()
        {
            var body = Array.Empty<char>();
            while (await _reader.ReadLineAsync(Cancel) is { Length: > 0 } line)
            {
                Request += $"{line}\r\n";
                body = line.Split(": ") is ["Content-Length", var text] && int.TryParse(text, out var length) ? new char[length] : body;
            }

            if (Request.Contains("100-continue", StringComparison.Ordinal))
            {
                await SendAsync("HTTP/1.1 100 Continue\r\n\r\n");
            }

            var read = body.Length > 0 ? await _reader.ReadBlockAsync(body, Cancel) : 0;
            Request += $"\r\n{new string(body, 0, read)}";
        }

        public async Task SendAsync(string text) => await _reader.BaseStream.WriteAsync(Encoding.Latin1.GetBytes(text), Cancel);

        public void Dispose() => _reader.Dispose();
    }

    /// <summary>A virtual clock that tells when the store restarts its timeout.</summary>
    private sealed class ProgressClock : FakeTimeProvider
    {
        private volatile TaskCompletionSource _progress = new();

        public Task NextProgress() => (_progress = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new ReportingTimer(base.CreateTimer(callback, state, dueTime, period), this);

        private sealed class ReportingTimer(ITimer timer, ProgressClock clock) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period) => timer.Change(dueTime, period) | clock._progress.TrySetResult();

            public void Dispose() => timer.Dispose();

            public ValueTask DisposeAsync() => timer.DisposeAsync();
        }
    }
}
