namespace Kv.Simulation.ZooKeeper;

/// <summary>Checks the order of each session's replies, and that a reply shows the state at its zxid.</summary>
internal sealed class ReplyChecker(ZooHistory history)
{
    /// <summary>Replies come in the order of their requests, and their zxids never fall, also from one connection to the next.</summary>
    public void CheckOrder()
    {
        foreach (var session in history.Sessions)
        {
            Exchange? previous = null;
            foreach (var exchange in session.Connections.SelectMany(static connection => connection.Requests))
            {
                if (exchange.Reply is { } reply && reply.Xid != exchange.Xid)
                {
                    throw ZooRules.Broken(ZooRules.Order, $"the reply to xid {reply.Xid} arrived in place of {exchange}");
                }

                if (exchange.Result is not { } result)
                {
                    continue;
                }

                var isChange = exchange.Request.IsWrite && result.Answer.Code == AnswerCode.Ok;
                if (result.Zxid < previous?.Result!.Zxid + (isChange ? 1 : 0))
                {
                    var rule = previous!.Connection == exchange.Connection ? ZooRules.Order : ZooRules.Reads;
                    throw ZooRules.Broken(rule, $"{exchange} follows {previous}");
                }

                previous = exchange;
            }
        }
    }

    /// <summary>Reads and failed writes agree with the model. A sync or a write is never behind a reply that any client had when it was sent.</summary>
    public void CheckAnswers()
    {
        var answered = history.Exchanges.Where(static exchange => exchange.Result is not null).ToList();
        var arrivals = new Queue<Exchange>(answered.OrderBy(static exchange => exchange.Result!.Arrived));
        Exchange? newest = null;
        foreach (var exchange in answered.OrderBy(static exchange => exchange.Sent))
        {
            while (arrivals.TryPeek(out var next) && next.Result!.Arrived < exchange.Sent)
            {
                newest = newest?.Result!.Zxid >= next.Result.Zxid ? newest : next;
                arrivals.Dequeue();
            }

            var (request, result) = (exchange.Request, exchange.Result!);
            var rule = request.IsWrite ? ZooRules.Writes : ZooRules.Reads;
            if ((request.IsWrite || request is ClientRequest.Sync) && history.IndexAt(result.Zxid) < history.IndexAt(newest?.Result!.Zxid ?? 0))
            {
                throw ZooRules.Broken(rule, $"{exchange} is behind the earlier {newest}");
            }

            if (request.IsWrite && result.Answer.Code == AnswerCode.Ok)
            {
                continue;                                      // checked with its commit
            }

            var expected = TreeModel.Run(history.StateAt(result.Zxid), exchange.Connection.Session.Id, request, result.Zxid + 1).Answer;
            if (result.Answer != expected)
            {
                throw ZooRules.Broken(rule, $"{exchange}, but the state at that zxid gives {expected}");
            }
        }
    }
}
