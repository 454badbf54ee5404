using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Stage;

namespace Kv.Actors.Watch;

/// <summary>The Akka stream from a watch stream's queue to the client: one batch at a time, requested only when the previous one is written.</summary>
/// <remarks>
/// <code>
///  HTTP/2 window ◄── write(batch) ◄── Output ◄── Input ◄── WatchDemand ◄── WatchStreamActor
/// </code>
/// No stage buffers. While a write waits for the client, nothing is requested, and the stream's own limits apply. Akka's built-in stages would need three
/// messages per batch instead of one (<c>watch-1x1000</c>).
/// </remarks>
internal static class WatchFlow
{
    /// <summary>Runs until <paramref name="demand"/> is stopped, or a write fails.</summary>
    /// <param name="demand">The demand object shared with a <see cref="WatchStreamActor"/>.</param>
    /// <param name="write">Writes a batch and flushes; completes when the client can take more.</param>
    /// <param name="ended">Called after the last write, with the write's failure or null. It runs in the flow's turn, so no thread has to be woken. It is not
    /// called if the actor system terminates while the flow runs.</param>
    /// <param name="materializer">Runs the stream.</param>
    /// <param name="dispatcher">Id of the dispatcher that it runs on.</param>
    public static void Run(WatchDemand demand, Func<WatchResponseBatch, Task> write, Action<Exception?> ended, IMaterializer materializer, string dispatcher) =>
        Source.FromGraph(new Input(demand)).To(Sink.FromGraph(new Output(write, ended)))
            .WithAttributes(ActorAttributes.CreateDispatcher(dispatcher)).Run(materializer);

    /// <summary>Passes the client's demand to the watch stream, and its batches on.</summary>
    private sealed class Input(WatchDemand demand) : GraphStage<SourceShape<WatchResponseBatch>>
    {
        private readonly Outlet<WatchResponseBatch> _out = new("WatchFlow.batches");

        /// <inheritdoc/>
        public override SourceShape<WatchResponseBatch> Shape => new(_out);

        /// <inheritdoc/>
        protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(this, demand);

        private sealed class Logic : OutGraphStageLogic
        {
            private readonly Outlet<WatchResponseBatch> _out;
            private readonly WatchDemand _demand;

            public Logic(Input stage, WatchDemand demand)
                : base(stage.Shape)
            {
                (_out, _demand) = (stage._out, demand);
                SetHandler(_out, this);
            }

            public override void PreStart() => _demand.Begin(GetAsyncCallback<WatchResponseBatch?>(Take));

            public override void OnPull() => _demand.Ask();

            private void Take(WatchResponseBatch? batch)
            {
                if (batch is null)
                {
                    Complete(_out);
                }
                else
                {
                    Push(_out, batch);
                }
            }
        }
    }

    /// <summary>Writes one batch after the other.</summary>
    private sealed class Output(Func<WatchResponseBatch, Task> write, Action<Exception?> ended) : GraphStage<SinkShape<WatchResponseBatch>>
    {
        private readonly Inlet<WatchResponseBatch> _in = new("WatchFlow.writes");

        /// <inheritdoc/>
        public override SinkShape<WatchResponseBatch> Shape => new(_in);

        /// <inheritdoc/>
        protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(this, write, ended);

        private sealed class Logic : InGraphStageLogic
        {
            private readonly Inlet<WatchResponseBatch> _in;
            private readonly Func<WatchResponseBatch, Task> _write;
            private readonly Action<Exception?> _ended;
            private readonly Action _wake;
            private Task _writing = Task.CompletedTask;

            public Logic(Output stage, Func<WatchResponseBatch, Task> write, Action<Exception?> ended)
                : base(stage.Shape)
            {
                (_in, _write, _ended) = (stage._in, write, ended);
                _wake = GetAsyncCallback(Written);
                SetHandler(_in, this);
            }

            public override void PreStart() => Pull(_in);

            public override void OnPush()
            {
                _writing = WriteAsync(Grab(_in));
                if (_writing.IsCompleted)
                {
                    Written();
                }
                else
                {
                    _writing.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(_wake);
                }
            }

            public override void OnUpstreamFinish()
            {
                if (_writing.IsCompleted)
                {
                    End(null);
                }
            }

            private Task WriteAsync(WatchResponseBatch batch)
            {
                try
                {
                    return _write(batch);
                }
                catch (Exception failure)
                {
                    return Task.FromException(failure);
                }
            }

            private void Written()
            {
                if (!_writing.IsCompletedSuccessfully)
                {
                    End(_writing.Exception?.GetBaseException() ?? new OperationCanceledException());
                }
                else if (IsClosed(_in))
                {
                    End(null);
                }
                else
                {
                    Pull(_in);
                }
            }

            private void End(Exception? failure)
            {
                CompleteStage();
                _ended(failure);
            }
        }
    }
}

/// <summary>Connects a watch stream's actor with its flow: the flow says that the client can take more, the actor gives it a batch.</summary>
/// <remarks>
/// The actor needs no message to learn that the client can take more, unless responses are waiting. Either the actor sees the demand when it has a response, or
/// the flow sees that responses are waiting and wakes the actor.
/// </remarks>
/// <param name="stream">A <see cref="WatchStreamActor"/>.</param>
/// <param name="counts">The stream's events.</param>
internal sealed class WatchDemand(IActorRef stream, WatchEventCounters.Entry counts)
{
    private Action<WatchResponseBatch?>? _give;
    private int _isAsked;
    private int _isWaiting;
    private int _isStopped;

    /// <summary>Whether the actor has stopped.</summary>
    public bool IsStopped => Volatile.Read(ref _isStopped) != 0;

    /// <summary>From the flow, once: sets the callback that receives each batch, or null when the stream has ended.</summary>
    public void Begin(Action<WatchResponseBatch?> give) => _give = give;

    /// <summary>From the flow: the last batch is written, and the client can take another.</summary>
    public void Ask()
    {
        counts.Written();
        Interlocked.Exchange(ref _isAsked, 1);
        if (IsStopped)
        {
            GiveLast();
        }
        else if (Volatile.Read(ref _isWaiting) != 0 && Interlocked.Exchange(ref _isWaiting, 0) != 0)
        {
            stream.Tell(WatchStreamCommand.Pull.Instance, ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// From the actor: whether the client can take a batch. If it cannot and responses are waiting, <see cref="WatchStreamCommand.Pull"/> is sent once it can.
    /// </summary>
    public bool IsAsked(bool hasMore)
    {
        if (hasMore && Volatile.Read(ref _isAsked) == 0)
        {
            Interlocked.Exchange(ref _isWaiting, 1);           // before the flag is read again: see the remarks
        }

        return Volatile.Read(ref _isAsked) != 0;
    }

    /// <summary>From the actor, after <see cref="IsAsked"/>: a batch for the client.</summary>
    /// <param name="batch">One or more responses.</param>
    /// <param name="events">Number of events in it.</param>
    /// <param name="hasMore">Whether more responses are already waiting.</param>
    public void Give(WatchResponseBatch batch, long events, bool hasMore)
    {
        counts.Taken(events);
        Volatile.Write(ref _isWaiting, hasMore ? 1 : 0);
        Volatile.Write(ref _isAsked, 0);
        _give!(batch);
    }

    /// <summary>From the actor: it has stopped, and no batch will come.</summary>
    public void Stop()
    {
        Interlocked.Exchange(ref _isStopped, 1);
        GiveLast();
    }

    private void GiveLast()
    {
        if (Interlocked.Exchange(ref _isAsked, 0) != 0)
        {
            _give!(null);
        }
    }
}
