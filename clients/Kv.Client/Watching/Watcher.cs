using System.Runtime.CompilerServices;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;

namespace Kv.Client.Watching;

/// <summary>A watch that outlives its streams: when a stream breaks, a new one resumes from the same position.</summary>
/// <remarks>Each watch has its own stream, which is read only as fast as the caller consumes events, so a slow reader does not delay others.</remarks>
internal sealed class Watcher(KvConnection connection, KvRange range, KvWatchOptions options, WatchPosition? position = null)
{
    private const string Description = " desc = ";
    private readonly WatchPosition _position = position ?? new(options.FromRevision);
    private bool _isAuthenticated = true;
    private (string Reason, int Losses)? _broke;
    private int _failures;

    /// <summary>Returns events until it is cancelled.</summary>
    /// <exception cref="KvException">The server refuses the watch: the user may not read the range, for instance.</exception>
    public async IAsyncEnumerable<KvEventBatch> RunAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var isToBeRead = options.IncludeExisting; ; isToBeRead = true)
        {
            if (isToBeRead)
            {
                yield return await ReadAsync(cancellationToken).ConfigureAwait(false);
            }

            await foreach (var batch in FollowAsync(cancellationToken).ConfigureAwait(false))
            {
                if (batch.Count > 0)
                {
                    yield return batch;
                }
            }

            Telemetry.WatchResets.Add(1);
            connection.Log.WatchReset(range, _position.Next - 1);
        }
    }

    /// <summary>Returns the events from the position on, and an empty batch when only the position has moved. It ends when that history is gone.</summary>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public async IAsyncEnumerable<KvEventBatch> FollowAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var lag = new WatchLag(connection.Clock);
        while (true)
        {
            using var stream = await OpenAsync(cancellationToken).ConfigureAwait(false);
            while (await NextAsync(stream, lag, cancellationToken).ConfigureAwait(false) is { } response)
            {
                var before = _position.Next;
                var step = _position.Take(response);
                _isAuthenticated |= step != WatchStep.Refused;
                if (step == WatchStep.Refused)
                {
                    Refuse(response.CancelReason, stream.Token);
                    break;
                }

                if (step == WatchStep.Compacted || (step == WatchStep.Ahead && await WentBackAsync(cancellationToken).ConfigureAwait(false)))
                {
                    yield break;
                }

                if (step == WatchStep.Events || _position.Next != before)
                {
                    yield return CreateBatch(response);
                }
            }
        }
    }

    private KvEventBatch CreateBatch(WatchResponse response)
    {
        var events = new KvEvent[response.Events.Count];
        for (var i = 0; i < events.Length; i++)
        {
            events[i] = new KvEvent(response.Events[i]);
        }

        return new KvEventBatch(events, _position.Next - 1, isReset: false);
    }

    /// <summary>Opens a stream, waiting if necessary until a server authenticates the user.</summary>
    private async Task<KvStream<WatchResponse>> OpenAsync(CancellationToken cancellationToken)
    {
        var request = new WatchRequest
        {
            CreateRequest = new WatchCreateRequest
            {
                Key = range.Start.ToProto(),
                RangeEnd = range.End.ToProto(),
                StartRevision = _position.Next,
                PrevKv = options.IncludePrevious,
                ProgressNotify = true,                           // so that a quiet watch is not behind when history is compacted
            },
        };
        while (true)
        {
            try
            {
                return await connection.OpenAsync(Rpcs.Watch, request, timeout: null, cancellationToken).ConfigureAwait(false);
            }
            catch (KvUnavailableException failure)
            {
                await BreakAsync(failure.Message, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Waits for the next response; null when the stream broke and another should be opened.</summary>
    private async ValueTask<WatchResponse?> NextAsync(KvStream<WatchResponse> stream, WatchLag lag, CancellationToken cancellationToken)
    {
        string reason;
        try
        {
            var reading = stream.ReadAsync();
            if (!reading.IsCompleted && _broke is null)
            {
                lag.BeginWait();
            }

            if (await reading.ConfigureAwait(false) is { } response)
            {
                connection.Answered(stream);
                Resume();
                return response;
            }

            reason = "the server ended it";
        }
        catch (RpcException failure)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (!connection.MayRecover(failure, stream))
            {
                throw Refusal(failure.Status.Detail, failure);
            }

            reason = failure.Status.Detail;
        }
        finally
        {
            lag.EndWait();
        }

        await BreakAsync(reason, cancellationToken).ConfigureAwait(false);
        return null;
    }

    /// <summary>Waits before the next attempt.</summary>
    private Task BreakAsync(string reason, CancellationToken cancellationToken)
    {
        _broke ??= (reason, connection.IsLost ? -1 : connection.Losses);
        return connection.PauseAsync(++_failures, cancellationToken);
    }

    /// <summary>
    /// Logs that the stream broke, now that it has been replaced. An outage of the whole cluster has already been logged once for all watches.
    /// </summary>
    private void Resume()
    {
        if (_broke is { } broke)
        {
            Telemetry.WatchResumes.Add(1);
            if (broke.Losses == connection.Losses)
            {
                connection.Log.WatchBroke(range, broke.Reason, _position.Next);
            }
        }

        (_broke, _failures) = (null, 0);
    }

    /// <summary>Reads the whole range, retrying until it succeeds.</summary>
    private async Task<KvEventBatch> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var events = new List<KvEvent>();
                var revision = 0L;
                await foreach (var page in RangePages.ReadAsync(connection, range, cancellationToken).ConfigureAwait(false))
                {
                    revision = page.Revision;
                    events.AddRange(page.Select(static entry => new KvEvent(KvEventKind.Put, entry, entry.ModRevision)));
                }

                _position.ReadAt(revision);
                Resume();
                return new KvEventBatch([.. events], revision, isReset: true);
            }
            catch (KvException failure) when (failure is KvUnavailableException or KvCompactedException)      // compacted between two pages
            {
                await BreakAsync(failure.Message, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Whether the store itself is behind this watch, as opposed to only the member that serves it.</summary>
    private async Task<bool> WentBackAsync(CancellationToken cancellationToken)
    {
        if (_position.IsOtherCluster)
        {
            return true;
        }

        for (var failures = 1; ; failures++)
        {
            try
            {
                var answer = await connection.CallAsync(
                    Rpcs.Range, new RangeRequest { Key = range.Start.ToProto(), RangeEnd = range.End.ToProto(), CountOnly = true },
                    cancellationToken).ConfigureAwait(false);
                return answer.Header.Revision < _position.Next - 1 && options.FromRevision <= answer.Header.Revision;
            }
            catch (KvUnavailableException)
            {
                await connection.PauseAsync(failures, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Gets a new token for a watch that was refused because of its old token; throws for any other reason.</summary>
    private void Refuse(string reason, Metadata? token)
    {
        if (!_isAuthenticated || !CallFailures.IsTokenRejected(reason) || !connection.RejectToken(token))
        {
            throw Refusal(reason, cause: null);
        }

        _isAuthenticated = false;
    }

    /// <summary>Creates the exception for a refusal, whose text etcd wraps in the watch response: <c>rpc error: code = … desc = …</c>.</summary>
    private KvException Refusal(string text, RpcException? cause) =>
        connection.Refuse(
            text[(text.IndexOf(Description, StringComparison.Ordinal) is >= 0 and var at ? at + Description.Length : 0)..], cause,
            new RangeRequest { Key = range.Start.ToProto(), RangeEnd = range.End.ToProto() });
}
