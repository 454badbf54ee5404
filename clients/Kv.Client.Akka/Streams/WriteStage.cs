using Akka.Streams;
using Akka.Streams.Stage;

namespace Kv.Client.Akka;

/// <summary>The stage of <see cref="KvFlow.Write"/>. One transaction is in progress at a time, which keeps the order.</summary>
/// <remarks>
/// Akka's own stages let a failure overtake their buffered elements. This stage first writes and emits the elements that came before the failure, so that
/// the last emitted element shows where to resume. It ignores supervision strategies, because skipping an element would leave a gap in the writes.
/// </remarks>
internal sealed class WriteStage<T> : GraphStage<FlowShape<T, KvWritten<T>>>
{
    private readonly KvClient _client;
    private readonly Func<T, IEnumerable<KvOperation>> _operations;
    private readonly Func<T, KvOperation>? _checkpoint;
    private readonly KvFlowOptions _options;

    /// <inheritdoc cref="KvFlow.Write"/>
    public WriteStage(KvClient client, Func<T, IEnumerable<KvOperation>> operations, Func<T, KvOperation>? checkpoint, KvFlowOptions options) =>
        (_client, _operations, _checkpoint, _options) = (client, operations, checkpoint, options);

    /// <inheritdoc/>
    public override FlowShape<T, KvWritten<T>> Shape { get; } = new(new Inlet<T>("kvWrite.in"), new Outlet<KvWritten<T>>("kvWrite.out"));

    /// <inheritdoc/>
    protected override Attributes InitialAttributes { get; } = Attributes.CreateName("kvWrite");

    /// <inheritdoc/>
    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(this);

    /// <summary>Commits a transaction, and retries for as long as it has certainly not been applied and the cause is temporary.</summary>
    private async Task<long> CommitAsync(KvOperation[] operations, CancellationToken cancellationToken)
    {
        for (var failures = 1; ; failures++)
        {
            try
            {
                return (await _client.Transaction().Then(operations).CommitOnceAsync(cancellationToken).ConfigureAwait(false)).Revision;
            }
            catch (KvException failure) when (failure is KvUnavailableException { MayBeApplied: false }
                || (failure is not KvUnavailableException && failure.ServerMessage.Contains("too many requests", StringComparison.Ordinal)))
            {
                await _client.Connection.PauseAsync(failures, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private sealed class Logic : InAndOutGraphStageLogic, IDisposable
    {
        private readonly WriteStage<T> _stage;
        private readonly WriteQueue<T> _queue;
        private readonly Queue<KvWritten<T>> _written = new();
        private readonly CancellationTokenSource _stopped = new();
        private readonly Action<Task<long>> _committed;
        private int _inProgress;
        private long _revision;
        private Exception? _failure;

        public Logic(WriteStage<T> stage)
            : base(stage.Shape)
        {
            (_stage, _queue) = (stage, new WriteQueue<T>(stage._options));
            _committed = GetAsyncCallback<Task<long>>(OnCommitted);
            SetHandlers(stage.Shape.Inlet, stage.Shape.Outlet, this);
        }

        public override void PreStart()
        {
            if (Materializer is ActorMaterializer materializer)
            {
                SystemLogger.Attach(_stage._client, materializer.System);
            }
        }

        private Inlet<T> In => _stage.Shape.Inlet;

        private Outlet<KvWritten<T>> Out => _stage.Shape.Outlet;

        public override void OnPush()
        {
            var element = Grab(In);
            try
            {
                _queue.Add(element, [.. _stage._operations(element)], _stage._checkpoint?.Invoke(element));
            }
#pragma warning disable CA1031 // The stream fails with this exception after the earlier elements.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                _failure = failure;
                Cancel(In, failure);
            }

            Continue();
        }

        public override void OnPull() => Continue();

        public override void OnUpstreamFinish() => Continue();

        public override void OnUpstreamFailure(Exception e)
        {
            _failure = e;
            Continue();
        }

        public override void PostStop() => Dispose();

        public void Dispose()
        {
            _stopped.Cancel();
            _stopped.Dispose();
        }

        private void OnCommitted(Task<long> commit)
        {
            var elements = _inProgress;
            _inProgress = 0;
            if (commit.IsCompletedSuccessfully)
            {
                Applied(elements, commit.Result);
            }
            else if ((commit.Exception?.InnerException ?? new TaskCanceledException(commit)) is var failure
                && (failure is KvUnavailableException or not KvException || !_queue.Split(elements)))
            {
                FailStage(failure);                              // all earlier elements were emitted before the transaction began
                return;
            }

            Continue();
        }

        private void Applied(int elements, long revision)
        {
            _revision = revision;
            foreach (var element in _queue.Applied(elements))
            {
                _written.Enqueue(new KvWritten<T>(element, revision));
            }
        }

        private void Continue()
        {
            Emit();
            while (_inProgress == 0 && _written.Count == 0 && !_queue.IsEmpty)
            {
                Begin();
                Emit();
            }

            if (!IsClosed(In))
            {
                if (!_queue.IsFull && !HasBeenPulled(In))
                {
                    Pull(In);
                }
            }
            else if (_queue.IsEmpty && _written.Count == 0)
            {
                Finish();
            }
        }

        private void Emit()
        {
            if (IsAvailable(Out) && _written.TryDequeue(out var written))
            {
                Push(Out, written);
            }
        }

        private void Begin()
        {
            var (elements, operations) = _queue.Peek();
            if (operations.Length == 0)
            {
                Applied(elements, _revision);
                return;
            }

            _inProgress = elements;
            _stage.CommitAsync(operations, _stopped.Token)
                .ContinueWith(_committed, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
        }

        private void Finish()
        {
            if (_failure is null)
            {
                CompleteStage();
            }
            else
            {
                FailStage(_failure);
            }
        }
    }
}
