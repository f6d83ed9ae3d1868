def to(request):
    return {"id": request["id"], "type": "ok", "value": [request["value"][0], None]}
