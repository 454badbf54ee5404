using Akka.Streams;
using Akka.Streams.Stage;

namespace Kv.Actors.Extensions;

/// <summary>Passes elements on, and reports when a later stage has failed. Otherwise a stream whose result nobody awaits would fail silently.</summary>
internal sealed class FailureReport<T>(Action<Exception> report) : GraphStage<FlowShape<T, T>>
{
    private readonly Inlet<T> _in = new("report.in");
    private readonly Outlet<T> _out = new("report.out");

    /// <inheritdoc/>
    public override FlowShape<T, T> Shape => new(_in, _out);

    /// <inheritdoc/>
    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) => new Logic(this, report);

    private sealed class Logic : InAndOutGraphStageLogic
    {
        private readonly FailureReport<T> _stage;
        private readonly Action<Exception> _report;

        public Logic(FailureReport<T> stage, Action<Exception> report)
            : base(stage.Shape)
        {
            (_stage, _report) = (stage, report);
            SetHandler(stage._in, this);
            SetHandler(stage._out, this);
        }

        public override void OnPush() => Push(_stage._out, Grab(_stage._in));

        public override void OnPull() => Pull(_stage._in);

        public override void OnDownstreamFinish(Exception cause)
        {
            if (cause is not (null or SubscriptionWithCancelException.NonFailureCancellation))
            {
                _report(cause);
            }

            base.OnDownstreamFinish(cause);
        }
    }
}
